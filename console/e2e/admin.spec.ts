import { execFileSync } from "node:child_process";
import type { Page } from "@playwright/test";
import { expect, expectAccessible, go, openAs, submitLogin, test } from "./fixtures";
import { PASSWORD } from "./system";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const navigation = (page: Page) => page.getByRole("navigation", { name: "Main" });

/** Opens a dialog, and fills in its fields. */
async function open(page: Page, name: string, fields: Record<string, string> = {}): Promise<void> {
  await button(page, name).click();
  for (const [label, value] of Object.entries(fields))
    await page
      .getByRole("dialog")
      .getByLabel(new RegExp(`^${label}( \\*)?$`))
      .first()
      .fill(value);
}

async function submit(page: Page, name: string): Promise<void> {
  await page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
  await expect(page.getByRole("dialog")).toBeHidden();
}

test("an administrator creates a user, a group and a role, and finds them in the audit log", async ({
  page,
  system,
}) => {
  await system.apply([system.api("ledger")]);
  await page.goto(system.url("users"));
  await open(page, "New user", { Name: "grace", "Display name": "<b>Grace</b>", Password: PASSWORD });
  await submit(page, "Create");
  await expect(page.getByRole("region", { name: "Account" })).toContainText("<b>Grace</b>");
  const memberships = page.getByRole("table", { name: "Memberships" });
  await expect(memberships).toContainText(/DEFAULT.*USER/);
  await open(page, "Change roles in DEFAULT");
  await page.getByRole("checkbox", { name: "API_PUBLISHER" }).check();
  await submit(page, "Save");
  await expect(memberships).toContainText("API_PUBLISHER");
  await expectAccessible(page);

  await go(page, "Main", "Access", "Groups");
  await open(page, "New group", { Name: "finance", Description: "First" });
  await submit(page, "Create");
  await open(page, "Add member", { Name: "grace" });
  await page.getByRole("option", { name: "grace" }).click();
  await submit(page, "Add");
  await expectAccessible(page);
  await page.goBack();
  await open(page, "New group", { Name: "Finance", Description: "Second" });
  await button(page, "Create").click();
  await expect(page.getByRole("dialog")).toContainText("already exists");
  await submit(page, "Cancel");
  await expect(page.getByRole("row", { name: /finance/ })).toContainText("First");

  await go(page, "Main", "Access", "Roles");
  await open(page, "New role", { Name: "plan_editor" });
  await submit(page, "Create");
  for (const action of ["Read DEFINITION", "Read PLAN", "Update PLAN"]) await page.getByLabel(action).check();
  await button(page, "Save").click();
  await expect(button(page, "Save")).toBeHidden();
  await expectAccessible(page);
  expect(await system.run("role list -o wide")).toMatch(/PLAN_EDITOR .*DEFINITION=R PLAN=RU/);

  await page.goto(system.url("apis/ledger/members"));
  await open(page, "Add member");
  await page.getByLabel("Kind").selectOption("Group");
  await page.getByRole("combobox", { name: "Name" }).fill("fin");
  await page.getByRole("option", { name: "finance" }).click();
  await page.getByRole("checkbox", { name: "PLAN_EDITOR" }).check();
  await page.getByRole("checkbox", { name: "USER", exact: true }).uncheck();
  await submit(page, "Add");
  await open(page, "Transfer ownership", { Name: "grace" });
  await page.getByRole("option", { name: "grace" }).click();
  await submit(page, "Transfer");
  const members = await system.run("member list --api ledger");
  expect(members).toMatch(/finance .*PLAN_EDITOR/);
  expect(members).toMatch(/grace .*PRIMARY_OWNER/);

  await navigation(page).getByRole("link", { name: "Audit log" }).click();
  for (const name of [
    /User created grace/,
    /Group created finance/,
    /Role created plan_editor/i,
    /Membership created .*finance/,
  ])
    await expect(page.getByRole("row", { name }).first()).toBeVisible();
  await expectAccessible(page);
  await page.goto(system.url("audit?event=ROLE_UPDATED"));
  await page
    .getByRole("row", { name: /plan_editor/i })
    .getByRole("button")
    .click();
  await expect(page.getByRole("dialog")).toContainText('"RU"');
  await page.keyboard.press("Escape");
  await open(page, "Verify the chain");
  await button(page, "Verify").click();
  await expect(page.getByRole("dialog")).toContainText("The chain is intact");
});

test("a restricted user sees one API, cannot change it, and manages their own account @smoke", async ({
  page,
  system,
}) => {
  await system.apply([system.api("granted"), system.api("withheld")], "--deploy");
  await system.user("linus", "--api granted");
  await openAs(page, system.url(), "linus");
  await expect(page.getByRole("table", { name: "Recent deployments" }).getByRole("link")).toHaveText(["granted"]);
  await expect(page.getByRole("region", { name: "APIs" })).toContainText("1That you can see");
  await expect(page.getByRole("main").getByRole("alert")).toHaveCount(0);
  await expect(navigation(page).getByRole("link", { name: /^(Audit log|Infrastructure|Alerts)$/ })).toHaveCount(0);

  await page.goto(system.url("apis/granted/members"));
  await expect(page.getByRole("row", { name: /linus/ })).toBeVisible();
  for (const name of ["Add member", "Transfer ownership", "Remove linus"])
    await expect(button(page, name)).toBeDisabled();

  await page.goto(system.url("users/linus"));
  await expect(page.getByRole("table", { name: "Memberships" })).toContainText("granted");
  await open(page, "New token", { Name: "laptop" });
  await button(page, "Create").click();
  const headers = { Authorization: `Bearer ${await page.getByRole("dialog").locator("code").innerText()}` };
  await submit(page, "Done");
  const list = () => fetch(new URL("/management/v2/environments/DEFAULT/apis", system.url()), { headers });
  expect(await (await list()).json()).toMatchObject({ data: [{ name: "granted" }] });
  await open(page, "Revoke laptop", { "Type laptop to confirm": "laptop" });
  await submit(page, "Revoke");
  await expect(page.getByRole("row", { name: /laptop/ })).toBeHidden();
  expect((await list()).status).toBe(401);

  const changed = `another ${PASSWORD}`;
  await open(page, "Change password", { "Current password": PASSWORD, "New password": changed, "Repeat it": changed });
  await submit(page, "Save");
  await page.context().clearCookies();
  await page.reload();
  await submitLogin(page, "linus", changed);
  await expect(page.getByRole("heading", { name: "linus" })).toBeVisible();
});

test("a certificate is uploaded, and shows why its order fails", async ({ page, system }) => {
  const request =
    "req -x509 -newkey ed25519 -nodes -keyout - -days 90 -subj /CN=shop -addext subjectAltName=DNS:shop.test";
  const pem = execFileSync("openssl", request.split(" "), { encoding: "utf8", stdio: "pipe" });
  await page.goto(system.url("certificates"));
  await open(page, "New certificate", { Name: "shop-tls", "Certificate chain": pem, "Private key": pem });
  await submit(page, "Create");
  await expect(page.getByText("Valid", { exact: true })).toBeVisible();
  await expect(page.getByRole("region", { name: "Status" })).toContainText(/IssuerCN=shopValid from\d.*Expires\d/);
  await expect(page.getByLabel("Private key")).toHaveValue(/^tidegate:v1:/);

  await page.getByLabel("Source").selectOption("http");
  await page.getByLabel("Directory").fill(`https://${system.endpoints.upstream}/directory`);
  await button(page, "Save").click();
  await expect(page.getByText("cannot call the authority")).toBeVisible();
  await expectAccessible(page);
  await button(page, "Renew").click();
  await expect(page.getByText("Order started")).toBeVisible();
  await button(page, "Revoke").click();
  await page.getByRole("dialog").getByRole("button", { name: "Revoke" }).click();
  await expect(page.getByRole("dialog")).toContainText("has not been issued");
  await page.goto(system.url("certificates"));
  await expect(page.getByRole("row", { name: /shop\.test/ })).toContainText("Order fails");
  await expectAccessible(page);
  await system.run("delete certificate shop-tls --yes");
});

test("a new environment gets reviews, a notifier and a join token", async ({ page, system }) => {
  await page.goto(system.url("environments"));
  await open(page, "New environment", { ID: "preview" });
  await submit(page, "Create");
  await page.getByRole("link", { name: "preview" }).click();
  await page.getByRole("region", { name: "Settings of preview" }).getByRole("switch").check();
  await button(page, "Save").click();
  await expect(page.getByRole("row", { name: /preview/ })).toContainText("Required");
  await expectAccessible(page);

  await go(page, "Main", "Alerts", "Notifiers");
  await open(page, "New notifier", { Name: "releases", URL: `http://${system.endpoints.upstream}/events` });
  await submit(page, "Create");
  await expect(page.getByText("Stored encrypted")).toBeVisible();
  await page.getByLabel("API deployed").check();
  await button(page, "Save").click();
  await expect(button(page, "Save")).toBeHidden();
  await expectAccessible(page);
  expect(await system.run("get notifier releases --env preview -o json")).toContain("API_DEPLOYED");
  await open(page, "Delete", { "Type releases to confirm": "releases" });
  await submit(page, "Delete");
  await expect(page.getByText("No notifiers yet")).toBeVisible();

  await go(page, "Main", "Infrastructure");
  await page.getByRole("link", { name: "Add an edge" }).click();
  await page.getByRole("textbox", { name: "Name" }).fill("frankfurt");
  await page.getByLabel("Number of edges").fill("3");
  await button(page, "Create").click();
  await expect(page.getByRole("dialog")).toContainText("preview");
  await submit(page, "Done");
  await expect(page.getByRole("row", { name: /frankfurt/ })).toContainText("Edge join, 3 uses left");
  await expectAccessible(page);
});

test("an administrator off-boards a user, and finds the new owner", async ({ page, system }) => {
  await system.apply([
    system.api("payroll"),
    ...["leaver", "heir"].map((name) => ({ apiVersion: "tidegate/v1", kind: "User", metadata: { name }, spec: {} })),
    {
      apiVersion: "tidegate/v1",
      kind: "Members",
      metadata: { name: "payroll" },
      spec: { target: "api/payroll", members: [{ user: "leaver", roles: ["PRIMARY_OWNER"] }] },
    },
  ]);
  await page.goto(system.url("users/leaver"));
  await open(page, "Off-board", { Name: "heir" });
  await page.getByRole("option", { name: "heir" }).click();
  await expect(page.getByRole("dialog").getByRole("row", { name: /payroll/ })).toContainText("Transfer");
  await expectAccessible(page);
  await submit(page, "Off-board");
  await expect(button(page, "Enable")).toBeVisible();
  await page.goto(system.url("users/heir"));
  await expect(page.getByRole("row", { name: /payroll/ })).toContainText("PRIMARY_OWNER");
});
