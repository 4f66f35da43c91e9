/** What it takes a publisher, who is no administrator, to get from the first screen to a working call. */

import type { Page } from "@playwright/test";
import { parse } from "yaml";
import { capture, expect, expectAccessible, openAs, recordDenials, test } from "./fixtures";
import { Journey } from "./journey.support";
import { button, link, snippet } from "./portal.support";
import { run, startKafka } from "./programs.support";
import { System } from "./system";

const field = (page: Page, name: string) => page.getByRole("textbox", { name, exact: true });
/** Also saves screenshots when `SCREENSHOTS` names a folder. */
const check = (page: Page, name: string) => (process.env.SCREENSHOTS ? capture(page, name) : expectAccessible(page));

async function begin(page: Page, system: System, name: string): Promise<Journey> {
  await system.user(name, "--in-environment --role API_PUBLISHER");
  await openAs(page, system.url(), name);
  const journey = new Journey();
  await journey.click(link(page, "APIs"), page.getByRole("link", { name: /^Create/ }));
  await journey.fill(field(page, "Name"), name);
  return journey;
}

function expectAtMost(journey: Journey, goal: number): void {
  console.log(`${test.info().title}: ${journey.clicks} clicks and fields`);
  expect(journey.clicks).toBeLessThanOrEqual(goal);
}

test("a backend with a key", async ({ page, system }) => {
  const denials = recordDenials(page);
  const journey = await begin(page, system, "publishing-keys");
  await journey.fill(field(page, "Backend URL"), `http://${system.endpoints.upstream}`);
  await journey.click(button(page, "Create and deploy"), button(page, "Send a test request"));
  await expect(page.getByRole("status", { name: "Response" })).toContainText(/^200/);
  expectAtMost(journey, 8);
  await check(page, "api-home-try-it");
  const command = await snippet(page, "curl").innerText();
  await expect.poll(() => run("sh", ["-c", `${command} -s -o /dev/null -w '%{http_code}'`])).toBe("200");
  expect((await system.call("/publishing-keys")).status).toBe(401);

  // A new page has lost the first key.
  await page.goto(system.url("apis/publishing-keys/debug"));
  await button(page, "Add a test key").click();
  await expect(field(page, "Headers")).toHaveValue(/^X-Gravitee-Api-Key: \S+$/);
  expect(denials).toEqual([]);
});

test("a backend with a key, a limit, CORS, a timeout and a public path", async ({ page, system }) => {
  const [name, url] = ["publishing-all", `http://${system.endpoints.upstream}`];
  const journey = await begin(page, system, name);
  await journey.fill(field(page, "Backend URL"), url);
  await journey.fill(field(page, "Limit"), "100");
  await journey.click(page.getByText("More settings"));
  await journey.fill(field(page, "Timeout (s)"), "120");
  await journey.fill(page.getByLabel("Allowed origins"), "https://*.example.com");
  await journey.fill(page.getByLabel("Public paths"), "/docs, /health");
  await journey.click(button(page, "Create and deploy"), button(page, "Send a test request"));
  await expect(page.getByRole("status", { name: "Response" })).toContainText(/^200/);
  expectAtMost(journey, 16);

  const key = /Api-Key: ([^']+)/.exec(await snippet(page, "curl").innerText())?.[1] ?? "";
  const Origin = "https://shop.example.com";
  const asked = { "Access-Control-Request-Method": "POST", "Access-Control-Request-Headers": "x-gravitee-api-key" };
  await expect.poll(async () => (await system.call(`/${name}/health`)).status).toBe(200);
  expect((await system.call(`/${name}/orders`)).status).toBe(401);
  expect((await system.call(`/${name}`, { method: "OPTIONS", headers: { Origin, ...asked } })).status).toBe(200);
  const { headers } = await system.call(`/${name}`, { headers: { Origin, "X-Gravitee-Api-Key": key } });
  expect([headers.get("access-control-allow-origin"), headers.get("x-rate-limit-limit")]).toEqual([Origin, "100"]);
  expect(parse(await system.run(`export ${name} --format v2`)).spec.target).toEqual({ url, timeout: "2m" });
});

test("a test request names the cause of its failure", async ({ page, system }) => {
  await begin(page, system, "publishing-down");
  await field(page, "Backend URL").fill("http://127.0.0.1:1");
  await button(page, "Create and deploy").click();
  await button(page, "Send a test request").click();
  await expect(page.getByRole("status", { name: "Response" })).toContainText(/^502.*127.0.0.1:1.*refused/);
});

test("a new cache step can be deployed", async ({ page, system }) => {
  await system.apply([system.api("publishing-cached", { flows: [{}] })]);
  await page.goto(system.url("apis/publishing-cached/policies"));
  await button(page, "Add step to request").click();
  await page
    .getByRole("button", { name: /^Cache/ })
    .first()
    .click();
  await button(page, "Done").click();
  await button(page, "Save").click();
  await expect(page.getByRole("region", { name: "Unsaved changes" })).toBeHidden();
  await system.run("deploy publishing-cached --wait");
});

test("a Kafka API with a key, an ACL and a quota", async ({ page }) => {
  test.slow();
  // The API takes the edge's only port for Kafka.
  const system = await System.start("--no-sample");
  const kafka = await startKafka(system.folder).catch((error) => system.stop().then(() => Promise.reject(error)));
  try {
    const direct = `bootstrap.servers=${kafka.servers}`;
    await kafka.produce(kafka.servers, direct, "orders", "first");
    await kafka.produce(kafka.servers, direct, "salaries", "hidden");
    const journey = await begin(page, system, "publishing-kafka");
    await journey.click(page.getByRole("radio", { name: /^Kafka/ }));
    await journey.fill(field(page, "Bootstrap servers"), kafka.servers);
    await journey.fill(page.getByLabel("Allowed topics"), "orders");
    await journey.fill(field(page, "Quota (MiB/s)"), "1.5");
    await journey.click(button(page, "Create and deploy"), button(page, "Get a test key"));
    const [java, native] = [snippet(page, "Java client properties"), snippet(page, "librdkafka properties")];
    await expect(java).not.toContainText("YOUR_API_KEY");
    await journey.click(button(page, "Copy Java client properties"));
    expectAtMost(journey, 20);
    await check(page, "api-home-kafka");

    const properties = await java.innerText();
    const server = /bootstrap.servers=(\S+)/.exec(properties)?.[1] ?? "";
    await expect.poll(() => system.run("status publishing-kafka")).toContain("healthy");
    await kafka.produce(server, properties, "orders", "second");
    expect(await kafka.consume(await native.innerText(), "orders")).toBe("first");
    await expect(kafka.produce(server, properties, "salaries", "denied")).rejects.toThrow(/TopicAuthorization/);
    expect(await system.run("export publishing-kafka")).toContain("value: 1536");
  } finally {
    kafka.stop();
    await system.stop();
  }
});
