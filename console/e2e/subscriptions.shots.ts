import { capture, expect, test } from "./fixtures";
import { PUSH_API, startCallback } from "./subscriptions.support";

test("plans, subscriptions and applications", async ({ page, system }) => {
  test.slow();
  const security = { type: "api-key" };
  const plans = [
    { id: "shipping-gold", name: "Gold", security, status: "published", validation: "manual" },
    { name: "Silver", security, status: "published" },
    { name: "Trial", security: { type: "key-less" }, status: "deprecated" },
    { name: "Partners", security: { type: "mtls" }, status: "staging" },
  ];
  await system.apply([system.api("shipping", { plans }), system.api("tracking", PUSH_API)], "--deploy", "--wait");
  for (const name of ["storefront", "warehouse", "mobile-app"])
    await system.run(`app create ${name} --client-id ${name}-client`);
  const subscribe = (options: string) => system.json(`subscription create ${options}`);
  await subscribe("--api shipping --plan Gold --app warehouse");
  await subscribe("--api shipping --plan Silver --app mobile-app --ending-at 2099-01-31T12:00:00Z");
  const keyed = await subscribe("--api shipping --plan Silver --app storefront --metadata team=blue");
  await system.run(`key renew --subscription ${keyed.id}`);
  const { url } = await startCallback(503);
  const hook = await subscribe(`--api tracking --plan Push --app storefront --callback-url ${url} --retries 2`);

  for (const [name, path, text] of [
    ["plans", "apis/shipping/plans", "Partners"],
    ["plan", "apis/shipping/plans/shipping-gold", "Security: API key"],
    ["subscriptions", "apis/shipping/subscriptions", "warehouse"],
    ["subscription", `apis/shipping/subscriptions/${keyed.id}`, "Expiring"],
    ["subscribe", "apis/tracking/subscriptions?dialog=subscribe", "Callback URL"],
    ["webhook", `apis/tracking/subscriptions/${hook.id}`, "Deliveries have stopped"],
    ["applications", "applications", "mobile-app-client"],
    ["application", "applications/storefront", "Webhook failed"],
  ] as const) {
    await page.goto(system.url(path));
    await expect(page.getByText(text).filter({ visible: true }).first()).toBeVisible();
    await capture(page, name);
  }
});
