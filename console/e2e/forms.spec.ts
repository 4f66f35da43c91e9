/** Forms whose fields depend on each other. */

import type { Page } from "@playwright/test";
import { expect, expectAccessible, test } from "./fixtures";
import { mcpApi } from "./mcp.support";
import { button, kafkaSpec } from "./portal.support";

async function save(page: Page): Promise<void> {
  await button(page, "Save").click();
  await expect(page.getByRole("region", { name: "Unsaved changes" })).toBeHidden();
}

test("mcp-acl offers the methods of the chosen type, and says what it allows", async ({ page, system }) => {
  await system.apply([mcpApi(system, "forms-tools")]);
  await page.goto(system.url("apis/forms-tools/policies?flow=flows[0]"));
  await button(page, "Add step to request").click();
  await page.getByRole("button", { name: /^MCP ACL/i }).click();
  const panel = page.getByRole("dialog");
  await panel.getByLabel("Name or URI").fill("search");
  await expect(panel).toContainText("Allows tools named search (list, call)");
  await expectAccessible(page);
  await panel.getByLabel(/^Allow/).selectOption("Prompts");
  await panel.getByLabel("Which").selectOption("With any name");
  await panel.getByLabel("Get", { exact: true }).uncheck();
  await expect(panel.getByLabel("Name or URI")).toBeHidden();
  await button(page, "Done").click();
  await save(page);
  const { document } = await system.json("describe api forms-tools");
  expect(document.flows[0].request[0].configuration.authorizations).toEqual([
    { authorizedFeatures: [{ type: "PROMPTS", methods: ["PROMPTS_LIST"], patternType: "ANY" }] },
  ]);
});

test("the planned end of an API is announced, and withdrawn", async ({ page, system }) => {
  await system.apply([system.api("forms-retired")], "--deploy");
  await page.goto(system.url("apis/forms-retired/general"));
  await page.getByLabel("Planned end").fill("2099-06-30");
  await save(page);
  await system.run("deploy forms-retired --wait");
  expect((await system.call("/forms-retired")).headers.get("sunset")).toContain("30 Jun 2099");
  await page.getByLabel("Planned end").clear();
  await save(page);
  expect(await system.run("export forms-retired")).not.toContain("deprecation");
});

test("a Kafka API gets a second cluster for one tenant", async ({ page, system }) => {
  await system.apply([system.api("forms-clusters", kafkaSpec("forms-clusters", "main.invalid:9092"))]);
  await page.goto(system.url("apis/forms-clusters/endpoints"));
  const card = (number: number) => page.getByRole("group", { name: `backend ${number}`, exact: true });
  await button(page, "Add backend").click();
  await card(2).getByLabel("Bootstrap servers").fill("eu.invalid:9092");
  await card(2).getByLabel(/^Name/).fill("europe");
  await card(2).getByPlaceholder("Type and press Enter").fill("eu");
  await page.keyboard.press("Enter");
  await expect(card(2)).toContainText("Standby");
  await expectAccessible(page);
  await button(page, "Move backend 2 up").click();
  await expect(card(1)).toContainText("Used by eu and edges without a tenant");
  await expect(card(1).getByLabel("Bootstrap servers")).toHaveValue("eu.invalid:9092");
  await expect(card(2)).toContainText("Used by all other tenants");
  await save(page);
  const { document } = await system.json("describe api forms-clusters");
  expect(document.endpointGroups[0].endpoints).toMatchObject([
    { name: "europe", tenants: ["eu"] },
    { name: "brokers" },
  ]);
});

test("a produce rule describes what it forbids, and not what a list allows", async ({ page, system }) => {
  const spec = { ...kafkaSpec("forms-rules", "main.invalid:9092"), flows: [{ name: "all" }] };
  await system.apply([system.api("forms-rules", spec)]);
  await page.goto(system.url("apis/forms-rules/policies?flow=flows[0]"));
  await button(page, "Add step to publish").click();
  await page.getByRole("button", { name: /^Kafka produce rules/i }).click();
  const panel = page.getByRole("dialog");
  await expect(panel.getByLabel("If an expression fails")).toContainText("Use the policy's default");
  await panel.getByText("Acks: rule").click();
  await expect(panel).toContainText("The numbers that break the rule");
  await expect(panel).not.toContainText("Allowed acks values");
});

test("Kafka's ACL and quota come first, and need no typed constant", async ({ page, system }) => {
  const spec = { ...kafkaSpec("forms-acl", "main.invalid:9092"), flows: [{ name: "all" }] };
  await system.apply([system.api("forms-acl", spec)]);
  await page.goto(system.url("apis/forms-acl/policies?flow=flows[0]"));
  const [panel, common] = [page.getByRole("dialog"), page.getByRole("region", { name: "Common" })];
  await button(page, "Add step to interact").click();
  await common.getByRole("button", { name: /^Kafka ACL/ }).click();
  await panel.getByLabel("Name or pattern").fill("orders");
  await panel.getByLabel("Write", { exact: true }).uncheck();
  await expect(panel).toContainText("allow topics named orders (read), consumer groups (read)");
  await expectAccessible(page);
  await button(page, "Done").click();
  await button(page, "Add step to publish").click();
  await common.getByRole("button", { name: /^Kafka quota/ }).click();
  await expect(panel).toContainText("1 MiB per second");
  await expect(panel.getByLabel("Unit").getByRole("option")).toHaveText(["Bytes", "KiB", "MiB"]);
  await button(page, "Done").click();
  await button(page, "Add step to interact").click();
  await common.getByRole("button", { name: /^Kafka quota/ }).click();
  await button(page, "Done").click();
  await save(page);
  const [flow] = (await system.json("describe api forms-acl")).document.flows;
  expect(flow.interact[0].configuration.authorizations[0].resources[0].operations).toEqual(["TOPIC_READ"]);
  expect(flow.interact[1].configuration.limit).toEqual({ value: 100 });
});

test("the catalogue opens on the common policies, and a limit says whom it counts", async ({ page, system }) => {
  await system.apply([system.api("forms-common", { flows: [{ name: "All" }] })]);
  await page.goto(system.url("apis/forms-common/policies?add=flows[0].request"));
  const common = page.getByRole("region", { name: "Common" }).getByRole("button");
  await expect(common).toHaveCount(10);
  await common.first().click();
  await page.getByLabel("Count per", { exact: true }).selectOption("Client address");
  await expect(page.getByRole("dialog")).toContainText("100 requests per minute, per client address");
});

test("an import leaves out parts of an export, and the flows of a description", async ({ page, system }) => {
  await system.apply([system.api("forms-parts")]);
  const paste = async (text: string) => {
    await page.goto(system.url("import-api"));
    await page.getByLabel("Or paste the text").fill(text);
    await button(page, "Preview").click();
  };
  const exported = await system.run("export forms-parts --format gravitee");
  await system.run("delete api forms-parts --close-plans");
  await paste(exported);
  await page.getByRole("group", { name: "Leave out" }).getByLabel("Plans").check();
  await button(page, "Import as draft").click();
  await expect(page.getByRole("heading", { level: 1, name: "forms-parts" })).toBeVisible();
  expect(await system.run("export forms-parts")).not.toContain("key-less");

  await paste(
    "openapi: 3.1.0\ninfo: {title: Flat, version: '1'}\nservers: [{url: 'http://a.invalid'}]\npaths: {/a: {get: {}}}",
  );
  await page.getByLabel("Add an empty flow for each operation").uncheck();
  await button(page, "Create API").click();
  await expect(page.getByRole("heading", { level: 1, name: "Flat" })).toBeVisible();
  expect(await system.run("export Flat --format tidegate")).not.toContain("selectors");
});
