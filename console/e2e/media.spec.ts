import type { Page } from "@playwright/test";
import { capture, expect, expectAccessible, test } from "./fixtures";
import { environment } from "./scores.support";

const PNG = Buffer.from(
  "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==",
  "base64",
);

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
/** Also saves screenshots when `SCREENSHOTS` names a folder. */
const check = (page: Page, name: string) => (process.env.SCREENSHOTS ? capture(page, name) : expectAccessible(page));

async function upload(page: Page, label: string, name: string, buffer: Buffer): Promise<void> {
  await expect(button(page, label)).toBeEnabled();
  const chooser = page.waitForEvent("filechooser");
  await button(page, label).click();
  await (await chooser).setFiles({ name, mimeType: "image/png", buffer });
}

test("a category gets a picture and an API, and files in use cannot be deleted", async ({ page, system }) => {
  const url = await environment(system, "catalogued");
  await system.apply([system.api("shop", { categories: ["legacy"] }), system.api("bank")], "-e", "catalogued");
  await page.goto(url("categories"));
  await button(page, "New category").click();
  await page.getByRole("textbox", { name: "Name" }).fill("Online retail");
  await button(page, "Create").click();
  await upload(page, "Upload: Picture", "basket.png", PNG);
  await expect(page.locator("main img")).toHaveJSProperty("naturalWidth", 1);
  await button(page, "Save").click();
  await expect.poll(() => system.json("media list -e catalogued")).toMatchObject([{ useCount: 1 }]);
  await check(page, "category");

  await page.goto(url("apis/shop/general"));
  await page.getByLabel("Categories", { exact: true }).first().click();
  await page.getByRole("option", { name: "Online retail" }).click();
  await page.keyboard.press("Escape");
  await button(page, "Save").click();
  await expect
    .poll(() => system.json("get api shop -e catalogued"))
    .toMatchObject({ categories: ["legacy", "online-retail"] });

  await page.goto(url("categories"));
  await check(page, "categories");
  await page.getByRole("link", { name: "Show APIs" }).click();
  await expect(page.getByRole("row", { name: /shop/ })).toContainText("Online retail");
  await expect(page.getByRole("row", { name: /bank/ })).toHaveCount(0);
  await page.getByLabel("Category", { exact: true }).selectOption("Any category");
  await expect(page.getByRole("row", { name: /bank/ })).toBeVisible();
  await check(page, "apis-with-categories");

  await page.goto(url("apis/shop/media"));
  await upload(page, "Upload", "large.png", Buffer.alloc((1 << 20) + 1));
  await expect(page.getByText("large.png is larger than 1 MiB.")).toBeVisible();
  await upload(page, "Upload", "chart.svg", Buffer.from("<svg xmlns='http://www.w3.org/2000/svg'/>"));
  const download = page.waitForEvent("download");
  await page.getByRole("link", { name: "chart.svg" }).click();
  expect((await download).suggestedFilename()).toBe("chart.svg");

  await page.goto(url("media"));
  await expect(page.getByRole("row", { name: /chart.svg/ })).toContainText("shop");
  await expect(button(page, "Delete chart.svg")).toBeEnabled();
  await expect(button(page, "Delete basket.png")).toBeDisabled();
  await check(page, "media");
  await button(page, "Delete chart.svg").click();
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await expect(page.getByRole("row", { name: /chart.svg/ })).toHaveCount(0);
});
