import { gzipSync } from "node:zlib";
import type { Page } from "@playwright/test";
import { expect, expectAccessible, go, openAs, settled, submitLogin, test } from "./fixtures";
import { System } from "./system";

const FIRST_LOAD_BYTES_MAX = 300_000;

const description = (page: Page) => page.getByLabel("Description", { exact: true });
const save = (page: Page) => page.getByRole("button", { name: "Save", exact: true }).click();

test("the printed link opens the overview within the size budget, and asks no other host @smoke", async ({
  page,
  system,
}) => {
  const sizes: Promise<number>[] = [];
  const origins = new Set<string>();
  page.on("request", (request) => origins.add(new URL(request.url()).origin));
  page.on("response", (response) => {
    if (response.ok() && response.url().includes("/console/"))
      sizes.push(response.body().then((body) => gzipSync(body).length));
  });
  await page.goto(system.endpoints.console_login);
  await expect(page.getByRole("heading", { level: 1, name: "Overview" })).toBeVisible();
  await settled(page);
  const bytes = (await Promise.all(sizes)).reduce((sum, size) => sum + size);
  console.log(`first load: ${bytes} bytes with gzip`);
  expect(bytes).toBeLessThanOrEqual(FIRST_LOAD_BYTES_MAX);
  expect([...origins]).toEqual([new URL(system.url()).origin]);
});

test("a user logs in at a deep link, moves by keyboard, and logs out @smoke", async ({ page, system }) => {
  await system.user("shell-ada", "--api Echo --role OWNER");
  await page.context().clearCookies();
  await page.goto(system.url("apis/Echo/plans"));
  await submitLogin(page, "shell-ada", "a wrong password");
  await expect(page.getByRole("alert")).toContainText("the password is wrong");
  await expectAccessible(page);
  await submitLogin(page, "shell-ada");
  await expect(page.getByRole("heading", { level: 1, name: "Echo" })).toBeVisible();

  await page.keyboard.type("gp");
  await expect(page).toHaveURL(system.url("applications"));
  await page.keyboard.press("Control+k");
  await page.getByRole("textbox", { name: "Search" }).fill("echo");
  await expect(page.getByRole("dialog").getByText("/echo/")).toBeVisible();
  await expectAccessible(page);
  await page.keyboard.press("Enter");
  await expect(page.getByRole("heading", { level: 1, name: "Echo" })).toBeVisible();

  const account = page.getByRole("button", { name: "Account of shell-ada" });
  await account.press("Enter");
  await expect(page.getByRole("menuitem", { name: "My account" })).toBeFocused();
  await page.keyboard.press("Escape");
  await expect(account).toBeFocused();
  await account.click();
  await page.getByRole("menuitem", { name: "Log out" }).click();
  await page.getByRole("button", { name: "Use a token" }).click();
  await page
    .getByLabel("Token", { exact: true })
    .fill((await system.json("token create shell-viewer --role viewer")).secret);
  await page.getByRole("button", { name: "Log in" }).click();
  await expect(page.getByRole("button", { name: "Account of shell-viewer" })).toBeVisible();
});

test("both menus fit the window, and the search finds sections, labels and descriptions", async ({ page, system }) => {
  await system.apply([system.api("shell-found", { labels: ["harbour"], description: "Berths and moorings" })]);
  await page.goto(system.url("apis/shell-found"));
  for (const name of ["Main", "API"]) {
    const links = page.getByRole("navigation", { name, exact: true }).getByRole("link");
    await expect(links.last()).toBeInViewport({ ratio: 1 });
    expect(await links.count()).toBeLessThanOrEqual(12);
  }
  for (const [query, result] of [
    ["harbour", "shell-found"],
    ["moorings", "shell-found"],
    ["cors", "CORS"],
  ] as const) {
    await page.keyboard.press("Control+k");
    await page.getByRole("textbox", { name: "Search" }).fill(query);
    await page.getByRole("dialog").getByRole("button", { name: result }).first().click();
    await expect(page.getByRole("dialog")).toBeHidden();
  }
  await expect(page).toHaveURL(system.url("apis/shell-found/cors"));
});

test("changes arrive live, and a stale edit opens the conflict dialog", async ({ page, system }) => {
  await system.apply([system.api("shell-conflict")]);
  await page.goto(system.url("apis/shell-conflict/general"));
  await settled(page);
  await system.apply([system.api("shell-conflict", { description: "live" })]);
  await expect(description(page)).toHaveValue("live");

  await description(page).fill("mine");
  await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "APIs" }).click();
  await page.getByRole("dialog", { name: "Leave without saving?" }).getByRole("button", { name: "Cancel" }).click();
  await system.apply([system.api("shell-conflict", { description: "live", apiVersion: "2.0" })]);
  await save(page);
  const dialog = page.getByRole("dialog", { name: "Someone else has changed this" });
  await expect(dialog.getByRole("textbox", { name: "Their version" })).toContainText("2.0");
  await expectAccessible(page);
  await dialog.getByRole("button", { name: "Keep both" }).click();
  await expect.poll(() => system.run("export shell-conflict")).toMatch(/apiVersion: "2.0"[\s\S]*description: mine/);
  await expect(page.getByRole("region", { name: "Unsaved changes" })).toBeHidden();
});

test("unsaved edits survive session expiry and a reload", async ({ page, system }) => {
  await system.apply([system.api("shell-session")]);
  await system.user("shell-bob", "--api shell-session --role OWNER");
  await openAs(page, system.url("apis/shell-session/general"), "shell-bob");
  await description(page).fill("unsaved");
  await system.run("user disable shell-bob");
  await expect(page.getByRole("dialog", { name: "Session expired" })).toBeVisible();
  await system.run("user enable shell-bob");
  await submitLogin(page, "shell-bob");
  await expect(page.getByRole("dialog")).toBeHidden();
  await expect(description(page)).toHaveValue("unsaved");

  page.on("dialog", (dialog) => dialog.accept());
  await page.reload();
  await save(page);
  await expect.poll(() => system.run("export shell-session")).toContain("description: unsaved");
});

test("unsaved edits and a new screen survive the death of the node", async ({ page }) => {
  const system = await System.start("--edges", "0");
  try {
    await page.goto(system.endpoints.console_login);
    await page.goto(system.url("apis/Echo/general"));
    await description(page).fill("unsaved");
    await system.halt();
    await expect(page.getByRole("alert").filter({ hasText: "Disconnected" })).toBeVisible();
    await save(page);
    await expect(page.getByRole("alert").filter({ hasText: /^The control plane cannot be reached.$/ })).toBeVisible();

    await system.resume();
    await expect(page.getByText("Disconnected")).toBeHidden();
    await save(page);
    await expect.poll(() => system.run("export Echo")).toContain("description: unsaved");

    // The code of this screen has not been loaded yet.
    await system.halt();
    await go(page, "API", "Policies");
    await expect(page.getByText("This page opens as soon as it is back")).toBeVisible();
    await system.resume();
    await expect(page.getByRole("region", { name: "Flows" })).toBeVisible();
  } finally {
    await system.stop();
  }
});

test("the account menu leads to the manual, which has search and a dark theme", async ({ page, system }) => {
  await page.goto(system.url());
  await page.getByRole("button", { name: /^Account of/ }).click();
  const address = await page.getByRole("menuitem", { name: "Manual" }).getAttribute("href");
  await page.emulateMedia({ colorScheme: "dark" });
  await page.goto(new URL(address ?? "", system.url()).href);
  await expect(page.locator("html")).toHaveClass(/navy/);
  await page.locator("#mdbook-search-toggle").click();
  await page.locator("#mdbook-searchbar").pressSequentially("troubleshooting");
  await page.locator("#mdbook-searchresults a[href*='troubleshooting.html']").first().click();
  await expect(page.locator("main h1")).toHaveText("Troubleshooting");
});
