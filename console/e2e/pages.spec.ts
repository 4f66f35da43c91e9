import type { Page } from "@playwright/test";
import { capture, expect, expectAccessible, test } from "./fixtures";
import { OPENAPI, PUBLIC, portalUrl } from "./portal.support";
import { environment, upload } from "./scores.support";

const PIXEL = Buffer.from("R0lGODlhAQABAIAAAAAAAP///yH5BAEAAAAALAAAAAABAAEAAAIBRAA7", "base64");

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
/** Also saves screenshots when `SCREENSHOTS` names a folder. */
const check = (page: Page, name: string) => (process.env.SCREENSHOTS ? capture(page, name) : expectAccessible(page));

async function create(page: Page, title: string, type: string, folder = "None"): Promise<void> {
  await button(page, type === "Folder" ? "New folder" : "New page").click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Title").fill(title);
  if (type !== "Folder") await dialog.getByLabel("Type").selectOption(type);
  await dialog.getByLabel("Folder", { exact: true }).selectOption(folder);
  await button(page, "Create").click();
  await expect(dialog).toHaveCount(0);
}

async function save(page: Page): Promise<void> {
  await button(page, "Save").click();
  await expect(page.getByRole("region", { name: "Unsaved changes" })).toHaveCount(0);
}

test("an author writes pages, and makes one the terms of a plan", async ({ page, system }) => {
  const url = await environment(system, "written");
  const plans = [{ id: "gold", name: "Gold", status: "published", security: { type: "api-key" } }];
  await system.apply([system.api("shop", { plans })], "-e", "written");
  await page.goto(url("apis/shop/metadata"));
  await button(page, "Add entry").click();
  await page.getByRole("textbox", { name: "Key" }).fill("team");
  await page.getByRole("textbox", { name: "Value" }).fill("Blue");
  await save(page);
  await check(page, "metadata");

  await page.getByRole("link", { name: "Documentation" }).click();
  await create(page, "Legal", "Folder");
  await create(page, "Terms", "Markdown", "Legal");
  const [content, preview] = [
    page.getByRole("textbox", { name: "Content" }),
    page.getByRole("region", { name: "Preview" }),
  ];
  await content.fill(`# Terms\n\n\${api.metadata.tema}`);
  await expect(preview).toContainText("line 3, column 1");
  await content.fill(`# Terms\n\nPay \${api.metadata.team}. ![Seal](seal.gif) <img src=x alt=x onerror="throw 1">`);
  await page.getByRole("tab", { name: "Attachments" }).click();
  await upload(page, "Upload: Attach a file", "seal.gif", PIXEL);
  await expect(page.getByRole("textbox", { name: "File 1" })).toHaveValue("seal.gif");
  await check(page, "page-attachments");
  await page.getByRole("tab", { name: "Access" }).click();
  await page.getByLabel("Visibility").selectOption("Only after login");
  await check(page, "page-access");
  await page.getByRole("tab", { name: "Content" }).click();
  await expect(preview).toContainText("Pay Blue.");
  await expect(preview.getByAltText("Seal")).toHaveJSProperty("naturalWidth", 1);
  await save(page);
  await check(page, "page-editor");
  await button(page, "Add translation").click();
  await page.getByLabel("Language code").fill("fr");
  await button(page, "Add").click();
  await content.fill("Payez.");
  await save(page);
  expect(await system.run("page show shop/Legal/Terms --language fr -e written")).toBe("Payez.");
  await page.getByLabel("Restore").selectOption("Revision 1");
  await expect(preview).toHaveText("");
  await button(page, "Discard").click();

  await page.getByRole("link", { name: "All pages" }).click();
  await create(page, "Reference", "OpenAPI");
  await page.getByRole("tab", { name: "Viewer" }).click();
  await page.getByRole("switch", { name: "Try it", exact: true }).check();
  await save(page);
  await check(page, "page-viewer");
  await page.getByRole("link", { name: "All pages" }).click();
  await button(page, "Publish: Terms").click();
  await button(page, "More actions for Reference").click();
  await page.getByRole("menuitem", { name: "Move up" }).click();
  await expect(page.getByRole("row").nth(1)).toContainText("Reference");

  await page.goto(url("apis/shop/plans/gold"));
  await page.getByLabel("Terms and conditions").selectOption("Legal / Terms");
  await save(page);
  await page.getByRole("link", { name: "Documentation" }).click();
  await expect(button(page, "Unpublish: Terms")).toBeDisabled();
  await check(page, "documentation");
  await system.run("app create reader -e written");
  const { id } = await system.json(
    "sub create --api shop --plan Gold --app reader --accept-terms shop/Legal/Terms@3 -e written",
  );
  await page.goto(url(`apis/shop/subscriptions/${id}`));
  await button(page, "Revision 3").click();
  await expect(page.getByRole("dialog")).toContainText("Pay Blue.");

  await page.goto(url("documentation"));
  await create(page, "Welcome", "AsciiDoc");
  await content.fill("== Hello\n\n*there*");
  await expect(preview.getByRole("heading", { name: "Hello" })).toBeVisible();
  await save(page);
  await check(page, "portal-page");
  expect(await system.json("page list -e written")).toMatchObject([{ name: "portal/Welcome", revision: 2 }]);
});

test("an uploaded OpenAPI page can be tried once the portal is allowed", async ({ page, system }) => {
  await system.apply([system.api("tried", PUBLIC)], "--deploy", "--wait");
  await page.goto(system.url("apis/tried/documentation"));
  await upload(page, "Upload", "notes.txt", Buffer.from("plain"));
  await expect(page.getByText("notes.txt is not Markdown")).toBeVisible();
  await upload(page, "Upload", "Parcels.JSON", Buffer.from(`\ufeff${JSON.stringify(OPENAPI)}`));
  await page.getByRole("tab", { name: "Settings" }).click();
  await page.getByLabel("Published").check();
  await page.getByRole("tab", { name: "Viewer" }).click();
  for (const name of ["Try it", "Try it without login"]) await page.getByRole("switch", { name, exact: true }).check();
  await save(page);
  await expect(page.getByText("Browsers will block these requests")).toBeVisible();
  await check(page, "page-try-it");
  await button(page, "Allow the portal").click();
  await button(page, "Review and deploy").click();
  await page.getByRole("dialog").getByRole("button", { name: "Deploy" }).click();
  await expect(page.getByRole("dialog")).toContainText("Active on 1 of 1 edge");

  await page.goto(portalUrl(system, "apis/tried/pages"));
  await page.getByText("Announce a parcel").click();
  await button(page, "Try it out").click();
  await button(page, "Execute").click();
  await expect(page.locator(".live-responses-table")).toContainText(/200.*TG-1042/s);
  await expectAccessible(page);
});
