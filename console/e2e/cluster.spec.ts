import { expect, expectAccessible, test } from "./fixtures";

test("the overview, an edge, the cluster and a counter show the real state @smoke", async ({ page, system }) => {
  const healthCheck = {
    type: "http-health-check",
    configuration: {
      schedule: "* * * * * *",
      target: "/",
      assertion: "{#response.status == 200}",
      successThreshold: 1,
    },
  };
  const endpoint = {
    name: "checked",
    type: "http-proxy",
    configuration: { target: `http://${system.endpoints.upstream}` },
  };
  const limit = {
    policy: "quota",
    configuration: { onUnreachable: "closed", quota: { limit: 2, periodTime: 1, periodTimeUnit: "MONTHS" } },
  };
  const api = system.api("monitored", {
    endpointGroups: [{ name: "default", type: "http-proxy", services: { healthCheck }, endpoints: [endpoint] }],
    flows: [{ name: "limit", request: [limit] }],
  });
  await page.goto(system.url());
  await expect(page.getByRole("region", { name: "Cluster" })).toContainText("Node 1 leads, 1 of 1 voters up");

  await system.apply([api], "--deploy", "--wait", "--label", "first");
  await expect(page.getByRole("row", { name: /monitored/ })).toContainText("first");
  await expect(page.getByRole("region", { name: "Edges by region" }).getByRole("row", { name: /local/ })).toContainText(
    "In sync: 1",
  );
  await expectAccessible(page);

  await page.getByRole("link", { name: "local" }).click();
  await expect(page.getByRole("combobox", { name: "Region" })).toHaveValue("local");
  await expect(page.getByRole("link", { name: "edge-1" })).toBeVisible();
  await expectAccessible(page);
  await page.getByRole("link", { name: "edge-1" }).click();
  await expect(page.getByRole("region", { name: "Details" })).toContainText(system.endpoints.edges[0]?.http ?? "?");
  await expect(page.getByRole("row", { name: /checked/ })).toContainText("Up");
  await expectAccessible(page);

  await page.getByRole("link", { name: "Cluster" }).click();
  await expect(page.getByRole("row", { name: /Node 1/ })).toContainText("Leader");
  await expect(page.getByRole("region", { name: "Findings" })).toContainText("only one voter");
  await expectAccessible(page);

  const status = async () => (await system.call("/monitored")).status;
  await expect.poll(status, { intervals: [50] }).toBe(429);
  await page.goto(system.url("quotas?q=monitored"));
  await expect(page.getByRole("row", { name: /monitored/ })).toContainText("2 of 2");
  await expectAccessible(page);
  await page.getByRole("button", { name: /^Reset / }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Reset" }).click();
  await expect.poll(status).toBe(200);
});
