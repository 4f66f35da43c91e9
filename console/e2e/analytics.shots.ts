import { setTimeout as pause } from "node:timers/promises";
import { manifest, mockIncompleteCounts, proxySpec, startBackend, streamSpec } from "./analytics.support";
import { capture, expect, test } from "./fixtures";
import type { System } from "./system";

/** Enough to fill most of the shortest range. */
const TRAFFIC_SECONDS = Number(process.env.TRAFFIC_SECONDS ?? 290);

const WIDGETS = [
  { title: "Orders", type: "NUMBER", filter: { apis: ["basket"] } },
  { type: "NUMBER", metric: "ERROR_RATE" },
  { type: "NUMBER", metric: "LATENCY_P99" },
  { type: "NUMBER", metric: "MESSAGES_DELIVERED" },
  { type: "LINE", groupBy: "API", width: 8 },
  { type: "PIE", groupBy: "STATUS_CLASS", width: 4 },
  { title: "Slowest paths", type: "TABLE", metric: "LATENCY_P95", groupBy: "MAPPED_PATH" },
  { type: "PIE", metric: "RESPONSE_BYTES", groupBy: "APPLICATION" },
];

/** Sends a wave of requests. A deployment halfway causes errors and an unhealthy endpoint, until the next one. */
async function sendTraffic(system: System, backend: Awaited<ReturnType<typeof startBackend>>, keys: string[]) {
  const pick = <T>(...all: T[]) => all[Math.floor(Math.random() ** 1.6 * all.length)] as T;
  for (let second = 0; second < TRAFFIC_SECONDS; second++) {
    const isBroken = second >= TRAFFIC_SECONDS * 0.55 && second < TRAFFIC_SECONDS * 0.75;
    if (isBroken === backend.isSpareUp) {
      backend.isSpareUp = !isBroken;
      const spec = { ...proxySpec("basket", backend, true), apiVersion: isBroken ? "1.1" : "1.2" };
      await system.apply([system.api("basket", spec)], "--deploy");
    }
    const requests = Array.from({ length: 16 + 6 * Math.sin(second / 22) }, async () => {
      const api = pick("basket", "basket", "products", "payments");
      const status =
        Math.random() < (isBroken && api === "basket" ? 0.4 : 0.004)
          ? 503
          : pick(...Array(12).fill(200), 201, 404, 304);
      const delay = Math.round(8 + Math.random() ** 4 * (isBroken ? 400 : 90));
      const key = api === "basket" && pick(...keys, "", ...keys, "", "wrong-key");
      const path = pick("items/42", "items", "items/7", "items/7/history");
      const write = status === 201 && { method: "POST", body: JSON.stringify({ article: "A-1042", count: 2 }) };
      const headers = { "Content-Type": "application/json", ...(key && { "X-Gravitee-Api-Key": key }) };
      await (
        await system.call(`/${api}/${path}?status=${status}&delay=${delay}&size=300`, { headers, ...write })
      ).text();
    });
    const stream = system.call("/prices", { headers: { Accept: "text/event-stream" } }).then((all) => all.text());
    await Promise.all([...requests, stream, pause(1000)]);
  }
}

test("analytics, logs, dashboards and alerts", async ({ page, system }) => {
  test.setTimeout(1_200_000);
  const show = async (path: string, name: string, text: string) => {
    await page.goto(system.url(path));
    await expect(page.getByText(text).filter({ visible: true }).first()).toBeVisible();
    await capture(page, name);
  };
  const backend = await startBackend();
  const apis = ["basket", "products", "payments"].map((id) => system.api(id, proxySpec(id, backend, id === "basket")));
  await system.apply([...apis, system.api("prices", streamSpec("prices"))], "--deploy", "--wait");
  const keys: string[] = [];
  for (const name of ["web-shop", "ios-app"]) {
    await system.run(`app create ${name}`);
    keys.push((await system.json(`subscription create --api basket --plan Gold --app ${name}`)).apiKey);
  }
  await system.apply([
    manifest("Dashboard", "Shop", { description: "What customers do", widgets: WIDGETS }),
    manifest("Alert", "Basket errors", {
      api: "basket",
      severity: "CRITICAL",
      condition: { type: "ERROR_RATE", above: 10, window: "20s" },
    }),
    manifest("Alert", "Unhealthy endpoints", { condition: { type: "ENDPOINT_DOWN" } }),
    manifest("Alert", "Silent echo", {
      api: "Echo",
      severity: "INFO",
      condition: { type: "NO_TRAFFIC", window: "20s" },
    }),
  ]);
  await sendTraffic(system, backend, keys);

  await show("apis/basket/analytics?range=5m", "api-analytics", "Top plans");
  await page.getByRole("slider").first().press("PageUp");
  await capture(page, "chart-tooltip");
  await show("analytics?range=5m&environments=all", "analytics-all", "Top environments");
  await show("analytics?range=5m", "analytics", "Top APIs");
  await page.getByRole("region", { name: "Top errors" }).scrollIntoViewIfNeeded();
  await page.mouse.wheel(0, 2000);
  await capture(page, "analytics-rankings");
  await show("applications/web-shop/analytics?range=5m", "application-analytics", "Top plans");
  await show("apis/basket/health?range=5m", "api-health", "Availability by endpoint");
  await page.mouse.wheel(0, 2000);
  await capture(page, "api-health-transitions");
  await show("apis/products/health", "api-health-empty", "No health checks");
  await show("logs", "logs", "Load more");
  await show("apis/basket/logs?method=POST", "api-logs", "POST /basket");
  await page.getByRole("button", { name: "POST /basket" }).first().click();
  await expect(page.getByText("Request from the client")).toBeVisible();
  await capture(page, "log-record");
  await page.goto(system.url("apis/prices/logs"));
  await page.getByRole("button", { name: "GET /prices" }).first().click();
  await page.getByText("A sample, newest first").scrollIntoViewIfNeeded();
  await capture(page, "log-messages");
  await show("dashboards", "dashboards", "What customers do");
  await show("dashboards/Shop?range=5m", "dashboard", "Slowest paths");
  await show("dashboards/Shop/edit?range=5m", "dashboard-editor", "Slowest paths");
  await page.getByRole("button", { name: "Edit: Requests by API" }).click();
  await capture(page, "widget");
  await show("alerts", "alerts", "Silent echo");
  await show("alerts/Basket errors", "alert", "When it fires");
  await show("apis/basket/alerts", "api-alerts", "Basket errors");
  await page.getByRole("button", { name: "New alert" }).click();
  await capture(page, "new-alert");
  await show("analytics?from=2026-01-01&to=2026-01-02", "analytics-empty", "No data");
  await mockIncompleteCounts(page);
  await show("analytics", "analytics-incomplete", "did not respond");
});
