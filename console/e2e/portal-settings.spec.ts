import { expect, expectAccessible, test } from "./fixtures";

test("an administrator gives the portal a title and a gateway", async ({ page, system }) => {
  await page.goto(system.url("portal"));
  await page.getByLabel("Title").fill("Acme developers");
  await page.getByLabel("Colour of the header").fill("#102a43");
  await page.getByRole("button", { name: "Add gateway" }).click();
  await page.getByLabel("URL", { exact: true }).fill("api.example.org");
  await expect(page.getByRole("status", { name: "Problems" })).toContainText("an absolute http or https URL");
  await page.getByLabel("URL", { exact: true }).fill("https://api.example.org");
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await expect(page.getByRole("region", { name: "Unsaved changes" })).toBeHidden();
  await expectAccessible(page);

  expect((await system.json("get portal default")).document).toMatchObject({
    title: "Acme developers",
    headerColor: "#102a43",
    gateways: [{ url: "https://api.example.org" }],
  });
  await system.run("delete portal default --yes");
  await expect(page.getByLabel("Title")).toHaveValue("");
});
