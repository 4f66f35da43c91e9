import { mkdir, readFile, writeFile } from "node:fs/promises";
import type { Page } from "@playwright/test";
import { parse } from "yaml";
import { expect, expectAccessible, go, test } from "./fixtures";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const field = (page: Page, name: string) => page.getByRole("textbox", { name, exact: true });
const heading = (page: Page, name: string) => page.getByRole("heading", { name, exact: true });
const open = (page: Page, entry: string, tab?: string) => go(page, "API", entry, tab);

async function enter(page: Page, label: string, text: string): Promise<void> {
  await page.getByLabel(label).first().fill(text);
  await page.keyboard.press("Enter");
}

async function save(page: Page): Promise<void> {
  await button(page, "Save").click();
  await expect(page.getByRole("region", { name: "Unsaved changes" })).toBeHidden();
}

test("one form creates a proxy API that serves requests @smoke", async ({ page, system }) => {
  const name = "<img src=x onerror=alert(1)>";
  await page.goto(system.url("new-api"));
  await field(page, "Name").fill("Echo");
  await button(page, "Create and deploy").click();
  await expect(field(page, "Backend URL")).toHaveAttribute("aria-invalid", "true");
  await field(page, "Backend URL").fill(`http://${system.endpoints.upstream}`);
  await button(page, "Create and deploy").click();
  await expect(field(page, "Name")).toHaveAccessibleDescription("Another API has this name");
  await expectAccessible(page);
  await field(page, "Name").fill(name);
  await field(page, "Path").fill("/echo");
  await button(page, "Create and deploy").click();
  await expect(field(page, "Path")).toHaveAttribute("aria-invalid", "true");
  await field(page, "Path").fill("/apis-wizard");
  await page.getByRole("navigation", { name: "Breadcrumbs" }).getByRole("link").click();
  await page.getByRole("dialog", { name: "Leave without saving?" }).getByRole("button", { name: "Cancel" }).click();
  await page.getByLabel("Access").selectOption("Keyless");
  await button(page, "Create and deploy").click();

  await expect(heading(page, name)).toBeVisible();
  await expect.poll(async () => (await system.call("/apis-wizard")).status).toBe(200);
  await expect(page.getByText(`curl -i 'http://${system.endpoints.edges[0]?.http}/apis-wizard`)).toBeVisible();
  await expect(page.locator("main img")).toHaveCount(0);
  expect(parse(await system.run(["export", name, "--format", "tidegate"])).spec.endpointGroups).toMatchObject([
    { sharedConfiguration: { http: { maxConcurrentConnections: 1024 } }, endpoints: [{ inheritConfiguration: true }] },
  ]);

  await open(page, "Settings");
  await button(page, "Delete API").click();
  await page.getByLabel("to confirm").fill(name);
  await button(page, "Delete").click();
  await expect(heading(page, "APIs")).toBeVisible();
  await expect.poll(async () => (await system.call("/apis-wizard")).status).toBe(404);
});

test("one form creates message and Kafka APIs, which the list finds", async ({ page, system }) => {
  await page.goto(system.url("new-api"));
  await page.getByRole("radio", { name: /^Message/ }).click();
  await field(page, "Name").fill("Listed events");
  await page.getByLabel("HTTP GET").check();
  await page.getByRole("checkbox", { name: /^Webhook/ }).check();
  await page.getByLabel("Broker", { exact: true }).selectOption("mock");
  await field(page, "Interval (ms)").fill("10");
  await page.getByLabel("Access").selectOption("Keyless");
  await button(page, "Create and deploy").click();
  await expect(heading(page, "Listed events")).toBeVisible();
  await expect.poll(async () => (await system.call("/listed-events?limit=1")).text()).toContain("hello");
  await expect(page.getByRole("region", { name: "State" })).toContainText(/Default: Keyless.*Push: Push/);

  await page.goto(system.url("new-api"));
  await page.getByRole("radio", { name: /^Kafka/ }).click();
  await field(page, "Name").fill("Listed cluster");
  await field(page, "Bootstrap servers").fill(system.endpoints.upstream);
  await button(page, "Save as draft").click();
  await expect(heading(page, "Listed cluster")).toBeVisible();
  const listed = await system.run(["export", "Listed cluster", "--format", "tidegate"]);
  expect(listed).toMatch(/api-key.*host: listed-cluster.*state: stopped/s);

  await system.apply(Array.from({ length: 25 }, (_, index) => system.api(`listed-proxy-${index + 10}`)));
  await page.getByRole("navigation", { name: "Breadcrumbs" }).getByRole("link").click();
  const names = page.getByRole("table", { name: "APIs" }).getByRole("link");
  await page.getByRole("searchbox").fill("listed");
  await expect(page.getByText("1–25 of 27")).toBeVisible();
  await expectAccessible(page);
  await button(page, "Name: sort descending").click();
  await button(page, "next page").click();
  await page.reload();
  await expect(names).toHaveText(["Listed events", "Listed cluster"]);
  await page.getByLabel("Type").selectOption("native");
  await expect(names).toHaveText(["Listed cluster"]);
  await page.getByLabel("State").selectOption("started");
  await expect(page.getByText("No API matches")).toBeVisible();
});

test("files and descriptions of APIs are imported after a preview", async ({ page, system }) => {
  await page.goto(system.url("import-api"));
  const choose = (spec: object) =>
    page
      .locator("input[type=file]")
      .first()
      .setInputFiles({
        name: "api.json",
        mimeType: "application/json",
        buffer: Buffer.from(JSON.stringify(system.api("apis-imported", spec))),
      });
  await choose({ type: "tunnel" });
  await expect(page.getByRole("alert")).toContainText("tunnel");
  await choose({ costCentre: 7 });
  await expect(page.getByRole("group", { name: "apis-imported" })).toContainText(/Will be created.*costCentre/);
  await expectAccessible(page);
  await button(page, "Import and deploy").click();
  await expect(heading(page, "apis-imported")).toBeVisible();
  await expect.poll(async () => (await system.call("/apis-imported")).status).toBe(200);

  await page.goto(system.url("import-api"));
  const server = `http://${system.endpoints.upstream}/apis-pets`;
  await field(page, "Or paste the text").fill(
    `openapi: 3.1.0\ninfo: {title: Imported pets, version: '1'}\nservers: [{url: '${server}'}]\npaths: {}`,
  );
  await button(page, "Preview").click();
  await button(page, "Create API").click();
  await expect(heading(page, "Imported pets")).toBeVisible();
  expect(await system.run(["export", "Imported pets"])).toContain(server);
  const stored = await system.run(["export", "Imported pets", "--format", "tidegate"]);
  expect(stored).toContain("maxConcurrentConnections: 1024");

  await page.goto(system.url("import-api"));
  const short = `apiVersion: tidegate/v2\nkind: Api\nmetadata: {name: apis-short}\nspec:\n  path: /apis-short\n  target: ${server}\n  plans: [{name: Keys, security: api-key}]`;
  await field(page, "Or paste the text").fill(short);
  await button(page, "Preview").click();
  await button(page, "Import and deploy").click();
  await expect(heading(page, "apis-short")).toBeVisible();
  await expect.poll(async () => (await system.call("/apis-short")).status).toBe(401);

  await page.goto(system.url("import-api"));
  await field(page, "Or paste the text").fill("<definitions>\n<types></definitions>");
  await button(page, "Preview").click();
  await expect(page.getByRole("region", { name: "WSDL document" })).toBeVisible();
  await button(page, "Create API").click();
  await expect(page.getByRole("alert")).toContainText("2:8");
  await field(page, "Or paste the text").fill(
    "asyncapi: 2.6.0\ninfo: {title: Imported events, version: '1'}\nchannels: {orders: {publish: {}}}",
  );
  await button(page, "Preview").click();
  await field(page, "Broker").fill("mqtt://127.0.0.1:9");
  await expectAccessible(page);
  await button(page, "Create API").click();
  await expect(heading(page, "Imported events")).toBeVisible();
  expect(await system.run(["export", "Imported events", "--format", "tidegate"])).toContain("type: mqtt5");

  await page.goto(system.url("apis/Imported events/general"));
  const exported = async (...leftOut: string[]) => {
    await button(page, "Export").click();
    for (const name of leftOut) await page.getByRole("menuitemcheckbox", { name }).click();
    const download = page.waitForEvent("download");
    await page.getByRole("menuitem", { name: "Gravitee export" }).click();
    await expect(page.getByRole("menu")).toBeHidden();
    return JSON.parse(await readFile(await (await download).path(), "utf8"));
  };
  expect(await exported()).toMatchObject({ pages: [{ type: "ASYNCAPI" }] });
  expect(await exported("Pages")).not.toHaveProperty("pages");
});

test("the YAML of an API has the short forms and the defaults of tidegate/v2", async ({ page, system }) => {
  await system.apply([system.api("apis-yaml")]);
  await page.goto(system.url("apis/apis-yaml/yaml"));
  await expect(field(page, "Definition")).toContainText("path: /apis-yaml");
  const plans = [{ name: "Free", security: "key-less", rateLimit: "5/minute" }];
  const document = { name: "apis-yaml", id: "apis-yaml", path: "/apis-yaml", target: "http://a.invalid", plans };
  await field(page, "Definition").fill(JSON.stringify(document));
  await save(page);
  expect(await system.run("export apis-yaml")).toContain("rateLimit: 5/minute");
  expect(await system.run("export apis-yaml --format tidegate")).toContain("readTimeout: 60000");
});

test("forms show errors, and keep unknown fields and encrypted values", async ({ page, system }) => {
  const properties = [{ key: "token", value: "first secret", encryptable: true, owner: "billing" }];
  await system.apply([system.api("apis-edited", { costCentre: 7, properties })]);
  const encrypted = /tidegate:v1:[^\s"]+/.exec(await system.run("export apis-edited"))?.[0] ?? "absent";
  await page.goto(system.url("apis/apis-edited/general"));
  await field(page, "Description").fill("Edited in a form");
  await expectAccessible(page);

  await open(page, "Routing", "Backends");
  await field(page, "Group name").fill("a:b");
  await expect(field(page, "Group name")).toHaveAccessibleDescription(/without ':'/);
  await page.getByRole("region", { name: "Backends" }).getByText("YAML", { exact: true }).click();
  await expect(page.locator(".cm-lintRange-error")).toHaveText("a:b");
  await page.getByRole("region", { name: "Backends" }).getByText("Form", { exact: true }).click();
  await field(page, "Group name").fill("main");
  await page.getByLabel("Use the settings of the group").check();
  await field(page, "Timeout (s)").fill("4");
  await expect(page.getByText(`Sends to ${system.endpoints.upstream}`)).toBeVisible();
  await expect(page.getByRole("radiogroup", { name: "View" })).toHaveCount(1);
  await page.getByLabel("Check the health of backends").check();
  await page.getByLabel("Enable failover").check();
  await expectAccessible(page);

  await open(page, "Routing", "CORS");
  await page.getByLabel("Enable CORS").check();
  await enter(page, "Allowed origins", "https://shop.example");
  await open(page, "Routing", "Response templates");
  await button(page, "Add template").click();
  await page.getByRole("combobox", { name: "Error key" }).fill("CORS_PREFLIGHT_FAILED");
  await page.keyboard.press("Enter");
  await field(page, "Status").fill("418");
  await open(page, "Policies", "Resources");
  await button(page, "Add resource").click();
  await page.getByRole("menuitem", { name: "Cache", exact: true }).click();
  await open(page, "Policies", "Properties");
  await button(page, "Add property").click();
  const added = page.getByRole("group", { name: "property 2" });
  await added.getByRole("textbox", { name: "Key" }).fill("password");
  await added.getByLabel("Value").fill("second secret");
  await added.getByLabel("Encrypt").check();
  await save(page);
  await expect(added.getByLabel("Value")).toHaveValue("Encrypted");
  await expectAccessible(page);

  await open(page, "Settings");
  await button(page, "Export").click();
  const [file] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("menuitem", { name: "Tidegate YAML" }).click(),
  ]);
  const exported = await readFile(await file.path(), "utf8");
  for (const part of [
    "costCentre: 7",
    "owner: billing",
    encrypted,
    "Edited in a form",
    "readTimeout: 4000",
    "type: cache",
    "idempotentOnly: true",
  ])
    expect(exported).toContain(part);
  expect(exported).not.toContain("second secret");
  expect(exported).not.toContain("maxConcurrentConnections");

  await system.run("deploy apis-edited --wait");
  const preflight = async (Origin: string) => {
    const headers = { Origin, "Access-Control-Request-Method": "GET" };
    return (await system.call("/apis-edited", { method: "OPTIONS", headers })).status;
  };
  expect([await preflight("https://shop.example"), await preflight("https://other.example")]).toEqual([200, 418]);
});

test("logging, tracing, discovery and the details of a plan have forms", async ({ page, system }) => {
  await system.run("group create apis-outsiders");
  await system.apply([system.api("apis-forms")]);
  await page.goto(system.url("apis/apis-forms/logging"));
  await page.getByRole("radio", { name: "Headers and bodies" }).check();
  await page.getByRole("switch", { name: /^Send traces/ }).check();
  await expectAccessible(page);
  await open(page, "Routing", "Backends");
  await page.getByLabel("Discover backends").check();
  await page.getByLabel("Source").selectOption("Consul");
  await page.getByRole("textbox", { name: /^Service/ }).fill("orders");
  await open(page, "Plans");
  await page.getByRole("link", { name: "Free" }).click();
  await enter(page, "Characteristics", "No key needed");
  await enter(page, "Excluded groups", "apis-outsiders");
  await save(page);
  expect(parse(await system.run("export apis-forms --format tidegate")).spec).toMatchObject({
    analytics: {
      logging: { mode: { entrypoint: true }, phase: { request: true }, content: { payload: true } },
      tracing: { enabled: true },
    },
    endpointGroups: [
      { services: { discovery: { type: "consul-service-discovery", configuration: { service: "orders" } } } },
    ],
    plans: [{ characteristics: ["No key needed"], excludedGroups: ["apis-outsiders"] }],
  });
});

test("the pages of an API keep its short forms short", async ({ page, system }) => {
  const target = `http://${system.endpoints.upstream}`;
  const spec = { path: "/apis-kept", target, plans: [{ name: "Open", security: "key-less" }] };
  await system.apply([{ apiVersion: "tidegate/v2", kind: "Api", metadata: { name: "apis-kept" }, spec }]);
  await page.goto(system.url("apis/apis-kept/plans"));
  const dialog = page.getByRole("dialog");
  await button(page, "New plan").click();
  await dialog.getByLabel("Name").fill("Keys");
  await field(page, "Rate limit").fill("100");
  await expect(dialog).toContainText("The API is still open without a key");
  await expectAccessible(page);
  await button(page, "Add plan").click();
  await expect(dialog).toBeHidden();
  await button(page, "Deploy").click();
  await expect(dialog.getByRole("button", { name: "Deploy" })).toBeDisabled();
  await dialog.getByLabel("Keep every path open").check();
  await expect(dialog.getByRole("button", { name: "Deploy" })).toBeEnabled();
  await dialog.getByRole("button", { name: "Cancel" }).click();
  await page.getByRole("link", { name: "Keys" }).click();
  await field(page, "Quota").fill("5000");
  await page.getByRole("link", { name: "All plans" }).click();
  await page.getByRole("link", { name: "Open", exact: true }).click();
  await enter(page, "Public paths", "/health");
  await open(page, "Routing", "Backends");
  await field(page, "Timeout (s)").fill("120");
  await button(page, "Add backend").click();
  await field(page, "Backend URL").last().fill(`${target}/second`);
  await page.getByLabel("Check the health of backends").check();
  await open(page, "Routing", "CORS");
  await page.getByLabel("Enable CORS").check();
  await enter(page, "Allowed origins", "https://*.example.com");
  await open(page, "Policies");
  await button(page, "Add flow to All plans").click();
  await field(page, "Rate limit").fill("5");
  await page.getByLabel("Select by path").check();
  await field(page, "Path").fill("/login");
  await button(page, "New backend").click();
  await field(page, "Backend URL").fill(`${target}/login`);
  await expectAccessible(page);
  await button(page, "Done").click();
  await save(page);

  expect(parse(await system.run("export apis-kept --format v2")).spec).toMatchObject({
    cors: { allowOrigin: ["https://*.example.com"] },
    target: { url: [target, `${target}/second`], timeout: "2m", healthCheck: "/health" },
    plans: [{ paths: ["/health"] }, { security: "api-key", rateLimit: "100/minute", quota: "5000/day" }],
    flows: [{ selectors: [{ path: "/login" }], target: `${target}/login`, rateLimit: "5/minute" }],
  });
  await open(page, "Settings");
  await button(page, "Publish").click();
  await dialog.getByRole("button", { name: "Publish" }).click();
  await button(page, "Unpublish").click();
  await expect(page.getByText("The portal does not show this API.")).toBeVisible();
});

test("a folder is imported with the files that its document refers to", async ({ page, system }, info) => {
  const folder = info.outputPath("depot");
  await mkdir(`${folder}/parts`, { recursive: true });
  await writeFile(`${folder}/parts/list.yaml`, "get: {summary: All parcels, responses: {default: {description: any}}}");
  await writeFile(
    `${folder}/depot.yaml`,
    "openapi: 3.1.0\ninfo: {title: Imported depot, version: '1'}\nservers: [{url: 'http://127.0.0.1:9/apis-depot'}]\npaths: {/parcels: {$ref: parts/list.yaml}}",
  );
  await page.goto(system.url("import-api"));
  await page.locator("input[name=folder][type=file]").setInputFiles(folder);
  await expect(page.getByRole("combobox", { name: "Document" })).toHaveValue("depot/depot.yaml");
  await expectAccessible(page);
  await button(page, "Create API").click();
  await expect(heading(page, "Imported depot")).toBeVisible();
  expect(await system.run(["page", "show", "Imported depot 1 OpenAPI"])).toContain("All parcels");
});
