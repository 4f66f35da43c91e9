import type { Page } from "@playwright/test";
import { expect, expectAccessible, openAs, test } from "./fixtures";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const inDialog = (page: Page, name: string) => page.getByRole("dialog").getByRole("button", { name, exact: true });

/** Returns the flows that put a version into the response. */
function version(value: string): object {
  const configuration = { addHeaders: [{ name: "X-Version", value }] };
  return { flows: [{ name: "version", response: [{ policy: "transform-headers", configuration }] }] };
}

test("deploys with a diff, compares, rolls back, restores and stops @smoke", async ({ page, system }) => {
  const served = async () => (await system.call("/releases")).headers.get("X-Version");
  const [dialog, banner] = [page.getByRole("dialog"), page.getByRole("region", { name: "Release state" })];
  await system.apply([system.api("releases", version("apple"))], "--deploy", "--wait");
  await system.apply([system.api("releases", version("banana"))]);
  await page.goto(system.url("apis/releases/deployments"));
  await expect(banner).toContainText("Edges do not run this draft");

  await button(page, "Deploy").click();
  await expect(dialog).toContainText(/apple.*banana/s);
  await system.apply([system.api("releases", version("cherry"))]);
  await expect(inDialog(page, "Deploy")).toBeDisabled();
  await inDialog(page, "Show the new version").click();
  await expect(dialog).toContainText("cherry");
  await dialog.getByLabel("Label").fill("v2");
  await dialog.getByLabel("Message").fill("<b>Second</b>");
  await inDialog(page, "Deploy").click();
  await expect(dialog).toContainText("Active on 1 of 1 edge");
  expect(await served()).toBe("cherry");
  await inDialog(page, "Done").click();
  await expect(banner).toHaveCount(0);
  await expect(page.getByRole("row", { name: /Live/ })).toContainText("v2<b>Second</b>");

  const comparison = page.getByRole("region", { name: "Comparison" });
  await expect(comparison).toContainText("No differences");
  await page.getByLabel("Compare from").selectOption("1");
  await expect(page).toHaveURL(/from=1/);
  await expect(comparison).toContainText(/apple.*cherry/s);
  await expectAccessible(page);

  await button(page, "Roll back: deployment 1").click();
  await expect(dialog).toContainText(/cherry.*apple/s);
  await inDialog(page, "Roll back").click();
  await expect(dialog).toContainText("Active on 1 of 1 edge");
  expect(await served()).toBe("apple");
  await inDialog(page, "Done").click();
  await expect(page.getByRole("row", { name: /Live/ })).toContainText("Rollback to 1");

  await button(page, "More actions for deployment 2").click();
  await page.getByRole("menuitem", { name: "Restore as draft" }).click();
  await inDialog(page, "Restore").click();
  await expect(banner).toContainText("It differs from deployment 3");
  expect(await served()).toBe("apple");

  await button(page, "Stop").click();
  await inDialog(page, "Stop").click();
  await expect.poll(served).toBeNull();
  await button(page, "Start").click();
  await expect.poll(served).toBe("apple");

  const headers = [{ name: "X-Key", value: "{#secrets.get('/absent/key')}" }];
  const endpoints = [
    {
      name: "echo",
      type: "http-proxy",
      inheritConfiguration: true,
      configuration: { target: `http://${system.endpoints.upstream}` },
    },
  ];
  const endpointGroups = [{ name: "default", type: "http-proxy", sharedConfiguration: { headers }, endpoints }];
  await system.apply([system.api("releases", { endpointGroups })]);
  await page.goto(system.url("apis/releases/deployments?release=deploy"));
  await inDialog(page, "Deploy").click();
  await expect(dialog.getByRole("row", { name: /Rejected/ })).toContainText("absent");
  expect(await served()).toBe("apple");
  await system.run("rollback releases --to 1");
});

test("deploy, roll back and promote say beforehand what they will do", async ({ page, system }) => {
  const dialog = page.getByRole("dialog");
  const limit = {
    policy: "rate-limit",
    configuration: { rate: { limit: 5, periodTime: 1, periodTimeUnit: "SECONDS" } },
  };
  const flows = [{ name: "Limit", request: [limit] }];
  // The second plan gets no requests, which gives a warning.
  const plans = ["Free", "Spare"].map((name) => ({ name, security: { type: "key-less" }, status: "published" }));
  await system.apply([system.api("announced", { plans })], "--deploy", "--wait");
  await system.apply([system.api("announced", { plans, flows })]);
  await page.goto(system.url("apis/announced/deployments?release=deploy"));
  await expect(dialog.getByRole("list", { name: "What changes" })).toContainText("sets a new limit");
  await expect(dialog.getByRole("region", { name: "Warnings" })).toContainText(/keyless/i);
  await expect(dialog.locator(".cm-merge-b .cm-changedLine").first()).toBeVisible();
  await expect(dialog.locator(".cm-changedLine", { hasText: /listeners|endpointGroups|plans/ })).toHaveCount(0);
  await expectAccessible(page);
  await inDialog(page, "Deploy").click();
  await expect(dialog).toContainText("Active on 1 of 1 edge");
  await expect(page.getByText(/keyless/i)).toHaveCount(0);

  await system.apply([system.api("announced", { plans, flows, apiVersion: "never deployed" })]);
  await inDialog(page, "Done").click();
  await button(page, "Roll back: deployment 1").click();
  await expect(dialog.getByRole("list", { name: "What changes" })).toContainText("rate-limit");
  await expect(dialog.getByRole("region", { name: "Cannot be undone" })).toContainText("apiVersion");
  await inDialog(page, "Cancel").click();

  const more = async (name: string) => {
    await button(page, "More").click();
    await page.getByRole("menuitem", { name }).click();
  };
  await system.run("environment create promoted");
  await more("Promote");
  await dialog.getByLabel("To the environment").selectOption("promoted");
  await expect(dialog).toContainText("Deployment 2 becomes the draft of a new API in promoted");
  await expectAccessible(page);
  await inDialog(page, "Promote").click();
  await expect(page).toHaveURL(/promoted\/apis/);
  await more("Copy");
  await dialog.getByLabel("Path").fill("/announced-copy");
  await inDialog(page, "Copy").click();
  await expect(page.getByRole("heading", { name: "announced copy" })).toBeVisible();
  const promoted = await system.run(["export", "announced copy", "-e", "promoted", "--format", "tidegate"]);
  expect(promoted).toMatch(/announced-copy.*rate-limit/s);
});

test("a breaking change needs consent, and a failed preview does not prevent a stop @smoke", async ({
  page,
  system,
}) => {
  const dialog = page.getByRole("dialog");
  const listeners = [{ type: "http", paths: [{ path: "/relocated" }], entrypoints: [{ type: "http-proxy" }] }];
  await system.apply([system.api("moving")], "--deploy", "--wait");
  await system.apply([system.api("moving", { listeners })]);
  await page.setViewportSize({ width: 1024, height: 600 });
  await page.goto(system.url("apis/moving?release=deploy"));
  await expect(dialog.getByRole("region", { name: "Breaking changes" })).toContainText("/moving");
  await dialog.getByLabel("In waves").check();
  await expect(inDialog(page, "Deploy")).toBeInViewport({ ratio: 1 });
  await expect(inDialog(page, "Deploy")).toBeDisabled();
  await dialog.getByLabel("All edges at once").check();
  await dialog.getByLabel("Allow the breaking changes").check();
  await inDialog(page, "Deploy").click();
  await inDialog(page, "Done").click();
  await expect.poll(async () => (await system.call("/relocated")).status).toBe(200);

  await page.route("**/PreviewImpact", (route) => route.abort());
  await button(page, "Stop").click();
  await expect(dialog).toContainText("The impact could not be checked");
  await inDialog(page, "Stop").click();
  await expect.poll(async () => (await system.call("/relocated")).status).toBe(404);
});

test("the home page shows the address that runs, and marks that of a draft", async ({ page, system }) => {
  const state = page.getByRole("region", { name: "State", exact: true });
  const at = (path: string) => ({
    apiVersion: "tidegate/v2",
    kind: "Api",
    metadata: { name: "addressed" },
    spec: { path, target: `http://${system.endpoints.upstream}`, plans: [{ name: "Keys", security: "api-key" }] },
  });
  await system.apply([at("/running")]);
  await page.goto(system.url("apis/addressed"));
  await expect(state).toContainText("Address (draft)/running/");
  await system.run("deploy addressed");
  await system.apply([at("/planned")], "--allow-breaking");
  await expect(state).toContainText(/Draft changed.*Address\/running\//);
  await expect(page.getByRole("region", { name: "Try it" })).toContainText(/curl .*Api-Key.*\/running/);
  await expect(page.getByRole("main")).not.toContainText("/planned");
  await page.goto(system.url("apis?q=running"));
  await expect(page.getByRole("row").filter({ hasText: "addressed" })).toContainText("/running/");
  await page.goto(system.url("apis/addressed"));
  await system.run("deploy addressed");
  await expect(state).toContainText("Address/planned/");
});

test("a failed preview does not pass for a harmless one", async ({ page, system }) => {
  await system.apply([system.api("unjudged")]);
  await page.route("**/PreviewDeployment", (route) =>
    route.fulfill({ contentType: "application/grpc-web+proto", headers: { "grpc-status": "13" } }),
  );
  await page.goto(system.url("apis/unjudged/deployments"));
  await button(page, "Deploy").click();
  await expect(page.getByRole("dialog")).toContainText("The impact could not be checked");
  await expect(page.getByRole("dialog")).not.toContainText("No breaking change");
  await expect(inDialog(page, "Deploy")).toBeDisabled();
  await page.getByLabel("Continue without knowing the impact").check();
  await expect(inDialog(page, "Deploy")).toBeEnabled();
});

test("a plan can be reopened until its closing is deployed", async ({ page, system }) => {
  const plan = (name: string, status: string) => ({ name, status, security: { type: "api-key" } });
  const api = (status: string) => [system.api("reopened", { plans: [plan("Gold", "published"), plan("Old", status)] })];
  const row = page.getByRole("row", { name: /^Old/ });
  await system.apply(api("published"), "--deploy");
  await system.apply(api("closed"));
  await page.goto(system.url("apis/reopened/plans"));
  await row.getByRole("button", { name: "Reopen" }).click();
  await expect(row).toContainText("Published");
  await system.apply(api("closed"), "--deploy");
  await expect(row).toContainText("Closed");
  await expect(row).not.toContainText("Reopen");
});

test("an abort shows what it has changed for callers", async ({ page, system }) => {
  const request = [{ policy: "ip-filtering", configuration: { whitelistIps: ["192.0.2.1"] } }];
  await system.apply([system.api("aborted")], "--deploy", "--wait");
  await system.apply([system.api("aborted", { flows: [{ request }] })]);
  await system.run("deploy aborted --waves 50% --soak 1h");
  await page.goto(system.url("apis/aborted/rollout"));
  await button(page, "Abort").click();
  await inDialog(page, "Abort").click();
  await expect(page.getByRole("main")).toContainText(/Breaking changes.*ip-filtering/s);
});

test("a draft is reviewed by a second user before it is deployed", async ({ page, system }) => {
  const [dialog, banner] = [page.getByRole("dialog"), page.getByRole("region", { name: "Release state" })];
  const url = (path: string) => system.url(path).replace("/DEFAULT/", "/reviewed/");
  const decide = async (step: string, message: string) => {
    await button(page, step).click();
    await dialog.getByLabel("Message").fill(message);
    await inDialog(page, step).click();
    await expect(banner).toContainText(message);
  };
  await system.run("environment create reviewed");
  await page.goto(url("reviews"));
  await expect(page.getByText("Reviews are off in reviewed")).toBeVisible();
  await system.run("environment update reviewed --review on");
  await system.apply([system.api("checked")], "-e", "reviewed");
  await Promise.all([
    system.user("author", "--api checked --role OWNER --role REVIEWER -e reviewed"),
    system.user("checker", "--all-apis --role REVIEWER -e reviewed"),
  ]);

  await openAs(page, url("apis/checked/deployments"), "author");
  await expect(button(page, "Deploy")).toBeDisabled();
  await decide("Ask for review", "Please look");
  await expect(dialog).toHaveCount(0);
  await button(page, "Accept").hover();
  await expect(page.getByRole("tooltip")).toHaveText("You are an author of this draft");
  await decide("Request changes", "Not yet");
  await decide("Ask for review", "Ready now");

  await openAs(page, url("reviews"), "checker");
  await expect(page.getByRole("table", { name: "Waiting for review" })).toContainText("Ready now");
  await expectAccessible(page);
  await page.getByRole("link", { name: "checked" }).click();
  await decide("Accept", "Looks good");
  await expect(button(page, "Deploy")).toBeDisabled();

  await openAs(page, url("apis/checked/deployments?release=deploy"), "author");
  await inDialog(page, "Deploy").click();
  await expect(dialog).toContainText("This environment has no connected edge");
  expect(await system.json("get api checked -e reviewed")).toMatchObject({ deploymentNumber: 1 });
});
