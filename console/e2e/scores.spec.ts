import type { Page } from "@playwright/test";
import { expect, expectAccessible, go, test } from "./fixtures";
import { environment, OPENAPI, upload } from "./scores.support";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const region = (page: Page, name: string) => page.getByRole("region", { name, exact: true });
const activeLine = (page: Page) => page.locator(".cm-activeLine");

test("a ruleset is tried and saved, and its findings open at their lines", async ({ page, system }) => {
  const url = await environment(system, "scored");
  await system.apply([system.api("shop", { description: "Orders" })], "-e", "scored");
  await page.goto(url("apis/shop/score"));
  await upload(
    page,
    "Upload a page",
    "orders.yaml",
    Buffer.from(`\ufeff${OPENAPI.replaceAll("\n", "\r\n")}`, "utf16le"),
  );
  await expect(region(page, "shop orders.yaml")).toContainText("No findings");
  await page.getByRole("link", { name: "plans[0].security.type" }).click();
  await expect(activeLine(page)).toContainText("security: key-less");

  await page.goto(url("new-ruleset"));
  await page.getByRole("textbox", { name: "Name" }).fill("Transport");
  await button(page, "Try on all APIs").click();
  await expect(page.getByRole("table", { name: "Changes" })).toContainText(/shop\s*98 %\s*92 %/);
  await button(page, "Findings of shop").click();
  await expect(page.getByRole("dialog")).toContainText("Servers use TLS.");
  await page.keyboard.press("Escape");
  expect(await system.json("get rulesets -e scored")).toEqual([]);
  await expectAccessible(page);
  await button(page, "Save").click();
  await expect(page.getByRole("heading", { name: "Transport" })).toBeVisible();

  await system.run("environment update scored --minimum-score 95");
  await go(page, "Main", "Governance", "Scores");
  await expect(page.getByRole("row", { name: /shop/ })).toContainText("92 %, too low to deploy");
  await page.getByRole("link", { name: "shop" }).click();
  await page.getByRole("link", { name: "Line 84" }).click();
  await expect(activeLine(page)).toContainText("http://shop.test");
  await expect(activeLine(page)).toBeInViewport();
  await expect(page.locator(".cm-lintRange-error")).toContainText("http://shop.test");
  await page.keyboard.press("Shift+End");
  await page.keyboard.insertText("servers: [{url: 'https://shop.test'}]");
  await button(page, "Save").click();
  await expect(region(page, "Findings")).toContainText("No findings");
  await system.run("deploy shop -e scored");
});

test("functions and rulesets are uploaded and edited, and mistakes show their line", async ({ page, system }) => {
  const url = await environment(system, "scripted");
  await system.apply([system.api("shop")], "-e", "scripted");
  await page.goto(url("rulesets"));
  await upload(page, "Upload a function", "owner.js", Buffer.from("export default () => []"));
  await page.getByRole("link", { name: "owner.js" }).click();
  await page.getByRole("textbox", { name: "Source" }).fill("export default () => [{message: '<b>No owner</b>'}]");
  await button(page, "Save").click();
  await expect(button(page, "Save")).toBeHidden();

  await page.goto(url("new-ruleset"));
  await page.getByRole("textbox", { name: "Name" }).fill("Owners");
  await page.getByLabel("Checks").selectOption("gravitee-proxy");
  const rules = "functions: [owner]\nrules:\n  owned: {given: $.api, then: {function: owner}}\n";
  await upload(page, "Load a file", "owners.yaml", Buffer.from(rules.replace("function: owner", "function: ownr")));
  await expect(region(page, "Rules")).toContainText("line 3");
  await expect(page.locator(".cm-lintRange-error").first()).toBeVisible();
  await page.getByRole("textbox", { name: "Rules" }).fill(rules);
  await button(page, "Save").click();
  await expect(page.getByRole("heading", { name: "Owners" })).toBeVisible();
  await page.goto(url("apis/shop/score"));
  await expect(region(page, "Definition")).toContainText("<b>No owner</b>");
});
