import { capture, expect, test } from "./fixtures";
import { environment, OPENAPI, upload } from "./scores.support";

test("scores", async ({ page, system }) => {
  const url = await environment(system, "quality");
  const properties = [{ key: "db_password", value: "hunter2" }];
  const apis = [system.api("orders", { properties }), system.api("stock", { description: "Stock levels" })];
  await system.apply(apis, "-e", "quality");
  await system.run("environment update quality --minimum-score 90");
  const content = OPENAPI.replace(
    "paths: {}",
    "paths:\n  /orders/{id}/:\n    get: {responses: {'200': {description: An order}}}",
  );
  await system.run("page upload orders.yaml - --api orders -e quality", content);
  await page.goto(url("scores"));
  await capture(page, "scores");
  await page.getByRole("link", { name: "orders" }).click();
  await expect(page.getByRole("link", { name: "Line 5" }).first()).toBeVisible();
  await capture(page, "api-score");
  await page.getByRole("link", { name: "Line 5" }).first().click();
  await expect(page.locator(".cm-lintRange-error")).toBeVisible();
  await capture(page, "page");
  await page.goto(url("new-ruleset"));
  await page.getByRole("textbox", { name: "Name" }).fill("Transport");
  await page.getByRole("button", { name: "Try on all APIs" }).click();
  await expect(page.getByRole("table", { name: "Changes" })).toBeVisible();
  await capture(page, "ruleset");
  await page.getByRole("button", { name: "Save" }).click();
  await expect(page.getByRole("heading", { name: "Transport" })).toBeVisible();
  await page.goto(url("rulesets"));
  await upload(
    page,
    "Upload a function",
    "owner.js",
    Buffer.from("export default (input) =>\n  input.owner ? [] : [{ message: 'Name the owner.' }];\n"),
  );
  await expect(page.getByRole("link", { name: "owner.js" })).toBeVisible();
  await capture(page, "rulesets");
  await page.getByRole("link", { name: "owner.js" }).click();
  await expect(page.locator(".cm-editor")).toBeVisible();
  await capture(page, "function");
});
