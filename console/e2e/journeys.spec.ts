/** The first jobs of a publisher and of a visitor, without the CLI, on a fresh system whose portal has its own port. */

import { once } from "node:events";
import { appendFile, mkdir } from "node:fs/promises";
import type { Locator, Page } from "@playwright/test";
import { startEdge } from "./edges.support";
import {
  test as base,
  capture,
  expect,
  expectAccessible,
  go,
  openAs,
  recordDenials,
  settled,
  submitLogin,
} from "./fixtures";
import { Journey } from "./journey.support";
import { button, inDialog, link, OPENAPI, portalUrl, snippet } from "./portal.support";
import { freePorts, run, startMail } from "./programs.support";
import { PASSWORD, System } from "./system";

type Mail = Awaited<ReturnType<typeof startMail>>;

const test = base.extend<{ fresh: { system: System; mail: Mail }; secondRegion: string }>({
  // biome-ignore lint/correctness/noEmptyPattern: Playwright reads a fixture's dependencies from this pattern.
  fresh: async ({}, use, { outputDir }) => {
    await mkdir(outputDir, { recursive: true });
    const mail = await startMail(outputDir);
    const [port] = await freePorts(1);
    await appendFile(mail.settings, `portal = "127.0.0.1:${port}"\n`);
    const system = await System.start("--no-sample", "--control-config", mail.settings);
    for (const node of system.endpoints.control) node.portal = `https://localhost:${port}/portal/`;
    await use({ system, mail });
    mail.stop();
    await system.stop();
  },
  secondRegion: async ({ fresh: { system } }, use) => {
    const edge = await startEdge(system, "iad-1", "us-east", "");
    await use("us-east");
    if (edge.kill("SIGKILL")) await once(edge, "exit");
  },
});

// The portal's own port has the node's certificate.
test.use({ ignoreHTTPSErrors: true });

/** Also saves screenshots when `SCREENSHOTS` names a folder. */
const check = (page: Page, name: string) => (process.env.SCREENSHOTS ? capture(page, name) : expectAccessible(page));

async function publish(page: Page, system: System): Promise<number> {
  const journey = new Journey();
  const description = "Announce parcels, and follow them **to the door**.\n\n## Limits\n\nUp to 31.5 kg.";
  const document = {
    ...OPENAPI,
    info: { ...OPENAPI.info, description },
    servers: [{ url: `http://${system.endpoints.upstream}/shipping` }],
  };
  await journey.click(link(page, "APIs"), page.getByRole("link", { name: /^Import/ }));
  const chooser = page.waitForEvent("filechooser");
  await journey.click(page.getByRole("button", { name: "Files", exact: true }));
  await (await chooser).setFiles({
    name: "parcels.json",
    mimeType: "application/json",
    buffer: Buffer.from(JSON.stringify(document)),
  });
  // The dialog of the operating system takes one too.
  journey.clicks++;
  await journey.click(button(page, "Create API"));
  await expect(button(page, "Add a plan")).toBeVisible();
  await check(page, "api-home-new");
  const approval = page.getByRole("dialog").getByLabel("Subscriptions need approval");
  await journey.click(button(page, "Add a plan"), approval, inDialog(page, "Add plan"));
  await journey.click(button(page, "Review and deploy"), inDialog(page, "Deploy"));
  await expect(page.getByRole("dialog")).toContainText("Active on 2 of 2 edges");
  await journey.click(inDialog(page, "Done"));
  await journey.click(button(page, "Start the API"), button(page, "Publish in the portal"), inDialog(page, "Publish"));
  await expect(page.getByRole("region", { name: "Next step" })).toBeHidden();
  await expect.poll(async () => (await system.call("/shipping/parcels")).status).toBe(401);
  return journey.clicks;
}

/** Begins at the home page of the API. The portal has no `url` yet. */
async function findAddresses(page: Page, system: System): Promise<void> {
  await expect(page.getByText(/^curl /)).toContainText(`http://${system.endpoints.edges[0]?.http}/shipping`);
  await go(page, "API", "Documentation");
  await page.getByRole("table").getByRole("link").first().click();
  await page.getByRole("tab", { name: "Viewer" }).click();
  await page.getByRole("switch", { name: "Try it", exact: true }).check();
  await expect(page.getByLabel("Address of the portal")).toHaveValue(new URL(portalUrl(system)).origin);
  await button(page, "Save").click();
  await expect(page.getByRole("region", { name: "Unsaved changes" })).toBeHidden();
}

/** Opens every entry of a menu, and every tab of that entry. */
async function openAll(page: Page, menu: "Main" | "API"): Promise<void> {
  const links = (name: string) => page.getByRole("navigation", { name, exact: true }).getByRole("link");
  const open = async (target: Locator) => {
    await target.click();
    await expect(target).toHaveAttribute("aria-current");
    await settled(page);
  };
  await expect(links(menu).first()).toBeVisible();
  for (const entry of await links(menu).all()) {
    await open(entry);
    const title = await entry.innerText();
    for (const tab of (await links(menu === "API" ? `${title} of the API` : title).all()).slice(1)) await open(tab);
  }
}

async function openRegistration(page: Page, system: System, mode: string): Promise<void> {
  await page.context().clearCookies();
  await page.goto(system.endpoints.console_login);
  await go(page, "Main", "Portal");
  await page.getByLabel("Registration of visitors").selectOption(mode);
  await page.getByLabel("Address of the portal").fill(new URL(portalUrl(system)).origin);
  await button(page, "Save").click();
  await expect(page.getByRole("region", { name: "Unsaved changes" })).toBeHidden();
  await page.context().clearCookies();
}

/** Begins at the login form. */
async function register(page: Page, mail: Mail, journey: Journey): Promise<void> {
  await journey.click(link(page, "Create an account"));
  await journey.type(page.getByLabel("E-mail address", { exact: true }), "Visitor@example.org");
  await journey.click(button(page, "Send the link"));
  await expect(page.getByRole("heading", { name: "Check your e-mail" })).toBeVisible();
  await page.goto(await mail.link(/register#/));
  journey.clicks++;
  await journey.type(page.getByLabel("New password"), PASSWORD);
  await expectAccessible(page);
  await journey.click(button(page, "Create account"));
}

test("a publisher needs at most 15 clicks for a protected API, and a visitor 10 for the first call @smoke", async ({
  page,
  fresh: { system, mail },
  secondRegion,
}) => {
  test.slow();
  await system.user("paula", "--in-environment --role API_PUBLISHER");
  await expect.poll(() => system.run("edges")).toContain(secondRegion);
  const denials = recordDenials(page);
  await openAs(page, system.url(), "paula");
  const published = await publish(page, system);
  await expect(page.getByRole("region", { name: "State" })).toContainText(secondRegion);
  await findAddresses(page, system);
  await openAll(page, "API");
  await openAll(page, "Main");
  expect(denials).toEqual([]);
  await openRegistration(page, system, "open");

  const journey = new Journey();
  await page.goto(portalUrl(system));
  await expect(page.getByText("Announce parcels, and follow them to the door.", { exact: true })).toBeVisible();
  await journey.click(link(page, "Parcels"));
  await expect(page.locator("main strong", { hasText: "to the door" }).first()).toBeVisible();
  await journey.click(link(page, "Subscribe"));
  await register(page, mail, journey);
  await journey.click(button(page, "New application"));
  await journey.type(page.getByRole("dialog").getByLabel("Name"), "First app");
  await journey.click(inDialog(page, "Create"), button(page, "Subscribe"), button(page, "Copy curl"));
  const command = await snippet(page, "curl").innerText();
  await expect.poll(() => run("sh", ["-c", `${command} -s -o /dev/null -w '%{http_code}'`])).toBe("200");
  console.log(`clicks: ${published} of the publisher, ${journey.clicks} of the visitor`);
  expect(published).toBeLessThanOrEqual(15);
  expect(journey.clicks).toBeLessThanOrEqual(10);
});

test("an administrator approves a registration, and the visitor resets the password", async ({
  page,
  fresh: { system, mail },
}) => {
  await openRegistration(page, system, "approval");
  await page.goto(portalUrl(system, "login"));
  await register(page, mail, new Journey());
  await expect(page.getByRole("heading", { name: "Your account awaits approval" })).toBeVisible();

  await page.goto(system.endpoints.console_login);
  await page.getByRole("link", { name: /^Decide: visitor@example.org has registered/ }).click();
  await button(page, "Approve").click();
  await expect(button(page, "Disable")).toBeVisible();
  await page.context().clearCookies();

  await page.goto(portalUrl(system, "login"));
  await link(page, "Forgot your password?").click();
  await page.getByLabel("E-mail address", { exact: true }).fill("visitor@example.org");
  await button(page, "Send the link").click();
  const reset = await mail.link(/reset-password#/);
  const choose = async (password: string) => {
    await page.goto(reset);
    await page.getByLabel("New password").fill(password);
    await button(page, "Set password").click();
  };
  await choose(`another ${PASSWORD}`);
  await expect(button(page, "Account of visitor@example.org")).toBeVisible();
  await page.context().clearCookies();
  await choose(`a third ${PASSWORD}`);
  await expect(page.getByText("This link has expired, or has been used.")).toBeVisible();
  await link(page, "Log in").click();
  await submitLogin(page, "visitor@example.org", `another ${PASSWORD}`);
  await expect(button(page, "Account of visitor@example.org")).toBeVisible();
});
