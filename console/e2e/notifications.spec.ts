import { expect, expectAccessible, go, openAs, test } from "./fixtures";

test("an owner follows the bell to a subscription, and a consumer gets the owner's broadcast", async ({
  page,
  system,
}) => {
  const plans = [{ name: "Gold", security: { type: "api-key" }, status: "published", validation: "manual" }];
  const bell = (unread: number) => page.getByRole("button", { name: `Notifications, ${unread} unread` });
  // The bell reads again only every 30 seconds.
  const untilUnread = (unread: number) =>
    expect(async () => {
      await page.reload();
      await expect(bell(unread)).toBeVisible({ timeout: 3000 });
    }).toPass();
  await system.apply([system.api("tides", { plans })]);
  await system.run("app create tides-shop");
  await system.user("tides-owner", "--api tides --role OWNER");
  await system.user("tides-consumer", "--app tides-shop");
  const { id } = await system.json("subscription create --api tides --plan Gold --app tides-shop");

  await openAs(page, system.url(), "tides-owner");
  await untilUnread(1);
  await bell(1).click();
  await page.getByRole("link", { name: "Subscription to tides requested" }).click();
  await expect(page.getByRole("button", { name: "Approve", exact: true })).toBeVisible();
  await expect(bell(0)).toBeVisible();
  await system.run(`subscription accept ${id}`);

  await go(page, "API", "Subscriptions", "Broadcast");
  await expect(page.getByText("1 recipient, not counting you")).toBeVisible();
  await page.getByLabel("Title").fill("<b>Maintenance</b>");
  await page.getByLabel("Text", { exact: true }).fill("On Sunday.\nFrom 6:00.");
  await expectAccessible(page);
  await page.getByRole("button", { name: "Send" }).click();
  await expect(page.getByText("Sent to 1 recipient")).toBeVisible();

  await go(page, "API", "Settings", "Notifiers");
  await page.getByRole("button", { name: "New notifier" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("textbox", { name: "Name" }).fill("tides-team");
  await dialog.getByRole("textbox", { name: "URL" }).fill(`http://${system.endpoints.upstream}/events`);
  await dialog.getByRole("button", { name: "Create" }).click();
  await page.getByRole("link", { name: "Notifiers of tides" }).click();
  await expect(page.getByRole("link", { name: "tides-team" })).toBeVisible();

  await openAs(page, system.url(), "tides-consumer");
  await untilUnread(3);
  await bell(3).click();
  const entries = page.getByRole("dialog").getByRole("article");
  await expect(entries).toContainText([/tides: <b>Maintenance<\/b>On Sunday/, /accepted/, /requested/]);
  await expectAccessible(page);
  await page.getByRole("button", { name: "Delete Subscription to tides requested" }).click();
  await expect(entries).toHaveCount(2);
  await page.getByRole("button", { name: "Mark all as read" }).click();
  await expect(bell(0)).toBeVisible();
  await page.getByRole("button", { name: "Delete all" }).click();
  await expect(page.getByText("No notifications")).toBeVisible();
  await system.run("delete notifier tides-team");
});
