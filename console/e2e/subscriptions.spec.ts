import type { Page } from "@playwright/test";
import { expect, expectAccessible, go, openAs, test } from "./fixtures";
import { PUSH_API, startCallback } from "./subscriptions.support";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const inDialog = (page: Page, name: string) => page.getByRole("dialog").getByRole("button", { name, exact: true });

/** Returns the secret that a dialog shows, and closes it. */
async function takeSecret(page: Page, noun: string): Promise<string> {
  const dialog = page.getByRole("dialog", { name: `New ${noun}` });
  const secret = await dialog.getByRole("code").innerText();
  await dialog.getByRole("button", { name: "Done" }).click();
  await expect(dialog).toHaveCount(0);
  return secret;
}

async function choose(page: Page, subject: string, action: string): Promise<void> {
  await button(page, `More actions for ${subject}`).click();
  await page.getByRole("menuitem", { name: action }).click();
}

test("publishes a plan, approves a subscription, and renews and revokes its key", async ({ page, system }) => {
  const dialog = page.getByRole("dialog");
  const status = (key: string) =>
    expect.poll(async () => (await system.call("/metered", { headers: { "X-Gravitee-Api-Key": key } })).status);
  await system.apply([system.api("metered", { plans: [] })]);
  await page.goto(system.url("apis/metered/plans"));
  await button(page, "New plan").click();
  await dialog.getByLabel("Name").fill("Gold");
  // The default lets a publisher's own subscription pass, which a written choice does not.
  await page.getByLabel("Subscriptions need approval").uncheck();
  await page.getByLabel("Subscriptions need approval").check();
  await expectAccessible(page);
  await inDialog(page, "Add plan").click();
  await expect(page.getByText("Published", { exact: true })).toBeVisible();
  await system.run("deploy metered --wait");

  await go(page, "API", "Subscriptions");
  await button(page, "New subscription").click();
  await dialog.getByRole("combobox", { name: "Application" }).fill("metered-shop");
  await page.getByRole("option", { name: "metered-shop" }).click();
  await inDialog(page, "Subscribe").click();
  await button(page, "Approve").click();
  await inDialog(page, "Approve").click();
  const first = await takeSecret(page, "API key");
  await status(first).toBe(200);

  await button(page, "Renew key").click();
  await inDialog(page, "Renew").click();
  const second = await takeSecret(page, "API key");
  await button(page, `Revoke: key ${first.slice(-4)}`).click();
  await dialog.getByRole("textbox").fill(first.slice(-4));
  await inDialog(page, "Revoke").click();
  await status(first).toBe(401);
  await status(second).toBe(200);
  await expectAccessible(page);

  await button(page, "Pause").click();
  await inDialog(page, "Pause").click();
  await status(second).toBe(401);
  await button(page, "Resume").click();
  await status(second).toBe(200);
  await choose(page, "the subscription", "Change dates");
  await dialog.getByLabel("Ends").fill("2099-01-31T12:00");
  await inDialog(page, "Save").click();
  await expect(dialog).toHaveCount(0);

  await go(page, "API", "Subscriptions");
  await expect(page.getByRole("row", { name: /metered-shop/ })).toContainText("31 Jan 2099");
  await page.getByLabel("Status", { exact: true }).selectOption("Closed");
  await expect(page.getByText("No subscription matches")).toBeVisible();
  await page.getByRole("link", { name: "Plans" }).click();
  await choose(page, "Gold", "Close");
  await dialog.getByRole("textbox").fill("Gold");
  await inDialog(page, "Close plan").click();
  await status(second).toBe(401);
});

test("a consumer creates an application, subscribes a webhook, and restarts it", async ({ page, system }) => {
  const [dialog, callback] = [page.getByRole("dialog"), await startCallback(403)];
  const news = system.api("pushed", { ...PUSH_API, visibility: "public", lifecycleState: "published" });
  await Promise.all([system.apply([news], "--deploy", "--wait"), system.user("consumer", "--in-environment")]);
  await openAs(page, system.url("applications"), "consumer");
  await button(page, "New application").click();
  await dialog.getByLabel("Name").fill("pushed-reader");
  await inDialog(page, "Create").click();

  await page.getByRole("region", { name: "Settings" }).getByLabel("Client ID").fill("reader-client");
  await page.getByRole("navigation", { name: "Breadcrumbs" }).getByRole("link").click();
  await inDialog(page, "Cancel").click();
  await system.apply(
    [
      {
        apiVersion: "gravitee.io/v1alpha1",
        kind: "Application",
        metadata: { name: "pushed-reader" },
        spec: { name: "pushed-reader", description: "Theirs" },
      },
    ],
    "--adopt",
  );
  await button(page, "Save").click();
  await inDialog(page, "Keep both").click();
  await expect
    .poll(() => system.json("get application pushed-reader"))
    .toMatchObject({ clientId: "reader-client", description: "Theirs" });

  await button(page, "New subscription").click();
  await dialog.getByRole("combobox", { name: "API" }).fill("pushed");
  await dialog.getByRole("textbox", { name: "Plan" }).fill("Push");
  await dialog.getByLabel("It is a push plan").check();
  await dialog.getByLabel("Callback URL").fill(callback.url);
  await dialog.getByLabel("Backoff").selectOption("Constant");
  await dialog.getByLabel("First delay (s)").fill("2");
  await inDialog(page, "Subscribe").click();
  const secret = await takeSecret(page, "signing secret");

  const deliveries = page.getByRole("table", { name: "Recent deliveries" });
  await expect(page.getByRole("alert").filter({ hasText: "Deliveries have stopped" })).toContainText("403");
  await expect(button(page, "Pause")).toBeDisabled();
  await expectAccessible(page);
  await button(page, "Skip the message").click();
  await expect(dialog).toContainText("never delivered");
  await inDialog(page, "Cancel").click();
  callback.status = 200;
  await button(page, "Restart").click();
  await expect(deliveries).toContainText("Delivered");
  expect(callback.accepted).toBeGreaterThan(0);

  await expect(page.getByText("Backlog")).toBeVisible();
  await choose(page, "the webhook", "Stop deliveries");
  await expect(page.getByText("Stopped", { exact: true })).toBeVisible();
  await choose(page, "the webhook", "Start deliveries");
  await expect(page.getByText("Delivering", { exact: true })).toBeVisible();

  await choose(page, "the webhook", "Rotate the signing secret");
  await inDialog(page, "Rotate").click();
  expect(await takeSecret(page, "signing secret")).not.toBe(secret);
  await choose(page, "the subscription", "Close subscription");
  await dialog.getByRole("textbox").fill("pushed-reader");
  await inDialog(page, "Close subscription").click();
  await page.getByRole("navigation", { name: "Breadcrumbs" }).getByRole("link", { name: "pushed-reader" }).click();
  await expect(page.getByRole("row", { name: /Push/ })).toContainText("Closed");
  await button(page, "Delete").click();
  await dialog.getByRole("textbox").fill("pushed-reader");
  await inDialog(page, "Delete application").click();
  await expect(page.getByText("No applications yet")).toBeVisible();
});

test("asks before a transfer that may lock the client out", async ({ page, system }) => {
  const plan = (name: string) => ({ name, security: { type: "api-key" }, status: "published" });
  const plans = [plan("Basic"), plan("Gold"), { ...plan("Strict"), selectionRule: "{#request.host == 'a.test'}" }];
  await system.apply([system.api("tiered", { plans })], "--deploy");
  await system.apply([system.api("tiered", { plans: [...plans, plan("Draft")] })]);
  await system.run("app create tiered-shop");
  const { id } = await system.json("subscription create --api tiered --app tiered-shop --plan Basic --accept");
  await page.goto(system.url(`apis/tiered/subscriptions/${id}`));
  await choose(page, "the subscription", "Transfer to another plan");
  const dialog = page.getByRole("dialog");
  for (const [label, text, enabled] of [
    ["Gold", "No breaking change", true],
    ["Draft", "not deployed", false],
    ["Strict", "selection rule", false],
  ] as const) {
    await dialog.getByRole("combobox").selectOption({ label });
    await expect(dialog).toContainText(text);
    await expect(inDialog(page, "Transfer")).toBeEnabled({ enabled });
  }
  await dialog.getByLabel("Allow the breaking changes").check();
  await inDialog(page, "Transfer").click();
  await expect(dialog).toHaveCount(0);
  expect(await system.run("subscription list --app tiered-shop")).toContain("Strict");
});

test("a publisher approves another team's subscription without seeing its key @smoke", async ({ page, system }) => {
  const plans = [{ name: "Gold", security: { type: "api-key" }, status: "published", validation: "manual" }];
  await system.apply([system.api("vetted", { plans })], "--deploy");
  await system.run("app create vetted-shop");
  const { id } = await system.json("subscription create --api vetted --app vetted-shop --plan Gold");
  await system.user("vetted-owner", "--api vetted --role OWNER");
  await openAs(page, system.url(`apis/vetted/subscriptions/${id}`), "vetted-owner");
  await button(page, "Approve").click();
  await expect(page.getByRole("dialog")).toContainText("creates the API key in the portal");
  await inDialog(page, "Approve").click();
  await expect(page.getByText("Approved", { exact: true })).toBeVisible();
  await expect(page.getByRole("dialog")).toHaveCount(0);
});
