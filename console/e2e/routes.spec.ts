import { expect, expectAccessible, test } from "./fixtures";
import { environment } from "./scores.support";

const manifest = (kind: string, name: string, spec: object) => ({
  apiVersion: "tidegate/v1",
  kind,
  metadata: { name },
  spec,
});

test("a route shows its problems, and leads to its gateway and its API", async ({ page, system }) => {
  const url = await environment(system, "routed");
  const backends = [{ upstream: { target: { address: { host: "shop.test", port: 80 } } } }];
  // No edge has the tag, so no port is opened.
  await system.apply(
    [
      manifest("Api", "orders", {
        type: "proxy",
        tags: ["far"],
        listeners: [{ type: "route", allow: [{ cluster: "far", namespaces: ["shop"] }] }],
        plans: [{ name: "open", security: { type: "key-less" }, status: "published" }],
      }),
      manifest("Gateway", "far.main", { tag: "far", ports: [{ port: 80, listeners: [{ name: "web" }] }] }),
      manifest("Route", "far.shop", {
        tag: "far",
        namespace: "shop",
        parents: [{ gateway: "far.main", listener: "web" }],
        rules: [{ api: "orders", backends }],
      }),
    ],
    "-e",
    "routed",
  );
  const link = (name: string) => page.locator("main").getByRole("link", { name, exact: true });
  await page.goto(url("routes"));
  await link("far.shop").click();
  await expect(page.getByText("NoEdges")).toBeVisible();
  await expect(page.getByRole("table", { name: "Rules" })).toContainText("shop.test:80");
  await expect(link("Analytics")).toHaveAttribute("href", /mappedPath=far\.shop%2F0/);
  await expectAccessible(page);
  await link("far.main").click();
  await expect(page.getByText("HTTP 80")).toBeVisible();

  await page.goto(url("apis/orders/entrypoints"));
  await expect(page.getByRole("textbox", { name: "Cluster" })).toHaveValue("far");
  await page.goto(url("apis/orders/endpoints"));
  await expect(page.getByText("Routes choose the backends")).toBeVisible();
});
