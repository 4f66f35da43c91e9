import type { Page } from "@playwright/test";
import { parse } from "yaml";
import { expect, expectAccessible, openAs, test } from "./fixtures";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });

function setHeader(name: string, value: string): object {
  return { name, policy: "transform-headers", configuration: { addHeaders: [{ name: "X-Studio", value }] } };
}

async function save(page: Page): Promise<void> {
  await button(page, "Save").click();
  await expect(page.getByRole("region", { name: "Unsaved changes" })).toBeHidden();
}

/** Presses Tab until the control with this label has the focus. */
async function tabTo(page: Page, label: string): Promise<void> {
  const focused = page.getByLabel(label).or(button(page, label)).and(page.locator(":focus"));
  for (let presses = 0; presses < 20 && (await focused.count()) === 0; presses++) await page.keyboard.press("Tab");
  await expect(focused).toBeVisible();
}

test("steps are added by keyboard, reordered, debugged and deployed @smoke", async ({ page, system }) => {
  const flows = [{ name: "Stamps", response: [{ ...setHeader("Old", "old"), "x-note": "kept" }] }];
  await system.apply([system.api("studio", { flows })]);
  await page.goto(system.url("apis/studio/policies"));
  await expectAccessible(page);

  await button(page, "Flow settings").focus();
  await tabTo(page, "Add step to response");
  await page.keyboard.press("Enter");
  await expect(page.getByLabel("Search policies")).toBeFocused();
  await expect(page.getByRole("button", { name: /^Transform headers/ })).toBeVisible();
  await expect(page.getByRole("button", { name: /^Rate limit/ })).toBeHidden();
  await page.keyboard.type("transform head");
  await page.keyboard.press("Enter");
  const panel = page.getByRole("dialog", { name: "Transform headers" });
  await expect(panel).toBeVisible();
  await tabTo(page, "Add header");
  await page.keyboard.press("Enter");
  const header = panel.getByRole("group", { name: "header 1" });
  await expect(header.getByText("A value is required")).toBeVisible();
  await expect(page.getByRole("button", { name: "Transform headers 1 problem" })).toBeVisible();
  for (const _control of ["Remove", "Value", "Name"]) await page.keyboard.press("Shift+Tab");
  await page.keyboard.type("X-Studio");
  await page.keyboard.press("Tab");
  await page.keyboard.type("new");
  await page.keyboard.press("Escape");

  const phase = page.getByRole("region", { name: "Response phase" });
  const added = phase.getByRole("button", { name: /^Transform headers/ });
  await expect(added).toBeFocused();
  await page.keyboard.press("Alt+ArrowLeft");
  await expect(phase.getByRole("status")).toHaveText("Transform headers moved to position 1 of 2");
  await expect(added).toBeFocused();
  await added.dragTo(phase.getByRole("button", { name: /^Old/ }));
  await expect(phase.getByRole("status")).toHaveText("Transform headers moved to position 2 of 2");
  await button(page, "Actions for Old").click();
  await page.getByRole("menuitem", { name: "Duplicate" }).click();
  await expect(phase.getByRole("button", { name: /^Old \(copy\)/ })).toBeFocused();
  await button(page, "Actions for Old (copy)").click();
  await page.getByRole("menuitem", { name: "Disable" }).click();

  await page.getByRole("link", { name: "Debug" }).click();
  await button(page, "Save and send").click();
  const traced = page.getByRole("group", { name: "Transform headers" });
  await expect(traced.getByRole("deletion")).toContainText("old");
  await expect(traced.getByRole("insertion")).toContainText("new");
  await expectAccessible(page);
  await traced.getByRole("link").click();
  await expect(header.getByLabel("Value")).toHaveValue("new");

  await system.run("deploy studio --wait");
  expect((await system.call("/studio")).headers.get("x-studio")).toBe("new");
  expect(await system.run("export studio")).toContain("x-note: kept");
});

test("a flow of a plan selects requests, and a reader cannot change it", async ({ page, system }) => {
  await system.apply([system.api("studio-plan")]);
  await page.goto(system.url("apis/studio-plan/policies"));
  await button(page, "Add flow to Plan Free").click();
  await page.getByLabel("Select by path").check();
  await page.getByLabel("Path", { exact: true }).fill("/tea");
  await page.getByLabel("GET").check();
  await button(page, "Done").click();
  await button(page, "Add step to request").click();
  await page.getByRole("button", { name: /^Mock/ }).click();
  await page.getByLabel("Status").fill("418");
  await button(page, "Done").click();
  await save(page);
  await system.run("deploy studio-plan --wait");
  expect((await system.call("/studio-plan/tea")).status).toBe(418);
  expect((await system.call("/studio-plan/tea", { method: "POST" })).status).toBe(200);

  await system.user("studio-reader", "--api studio-plan --role REVIEWER");
  await openAs(page, system.url("apis/studio-plan/policies"), "studio-reader");
  await expect(page.getByText("Read-only")).toBeVisible();
  await expect(button(page, "Add step to request")).toBeHidden();
});

test("a form begins with its task, and an expression is completed and checked", async ({ page, system }) => {
  await system.apply([system.api("studio-task", { flows: [{ name: "All" }] })]);
  await page.goto(system.url("apis/studio-task/policies?add=flows[0].request"));
  await page.getByRole("button", { name: /^Rate limit/ }).click();
  const panel = page.getByRole("dialog", { name: "Rate limit" });
  await expect(panel).toContainText("100 requests per minute, per subscription");
  await expect(panel.getByRole("textbox").first()).toHaveAccessibleName(/^Requests/);
  await expect(panel.getByLabel("On unreachable")).toHaveCount(0);
  await panel.getByRole("textbox", { name: /^Requests/ }).fill("2");
  await panel.getByRole("textbox", { name: "Per", exact: true }).fill("60");
  const manual = await panel.getByRole("link", { name: /in the manual/ }).getAttribute("href");
  await expect(await page.request.get(new URL(manual ?? "", page.url()).href)).toBeOK();

  const condition = panel.getByLabel("Step condition");
  for (const [text, warning] of [
    ["{#requst.method == 'GET'}", /requst.*request/],
    ["request.method == 'GET'", /braces/],
  ] as const) {
    await condition.fill(text);
    await expect(condition).toHaveAccessibleDescription(warning);
  }
  await expectAccessible(page);
  await condition.clear();
  for (const [typed, name] of [
    ["{#req", "request"],
    [".meth", "method"],
  ] as const) {
    await condition.pressSequentially(typed);
    await expect(page.getByRole("listbox").getByRole("option", { name, exact: true })).toHaveAttribute(
      "data-combobox-selected",
      "true",
    );
    await page.keyboard.press("Enter");
  }
  await condition.pressSequentially(" == 'GET'}");
  await expect(condition).toHaveValue("{#request.method == 'GET'}");
  await button(page, "Done").click();
  await expect(page.getByRole("button", { name: /^Rate limit/ })).toContainText(
    "Conditional · 2 requests per 60 minutes",
  );

  await button(page, "Add step to response").click();
  await page.getByRole("button", { name: /^Javascript/i }).click();
  await page.getByRole("textbox", { name: "Script", exact: true }).fill("response.headers.set('X-Script', 'ran');");
  await button(page, "Done").click();
  await save(page);
  const [flow] = parse(await system.run("export studio-task --format tidegate")).spec.flows;
  expect(flow.request).toMatchObject([
    { onExpressionError: "fail", configuration: { onUnreachable: "local", addHeaders: true } },
  ]);
  expect(flow.response[0]).not.toHaveProperty("onExpressionError");
  await system.run("deploy studio-task --wait");
  expect((await system.call("/studio-task")).headers.get("x-script")).toBe("ran");
  await expect.poll(async () => (await system.call("/studio-task")).status).toBe(429);
});

test("the organisation's flows run for every API", async ({ page, system }) => {
  await page.goto(system.url("organization-flows"));
  await button(page, "Add a flow").click();
  await button(page, "Add step to response").click();
  await page.getByRole("button", { name: /^Transform headers/ }).click();
  await button(page, "Add header").first().click();
  await page.getByRole("dialog").getByLabel(/^Name/).fill("X-Platform");
  await page.getByRole("dialog").getByLabel("Value", { exact: true }).fill("acme");
  await button(page, "Done").click();
  await save(page);
  await expectAccessible(page);
  const header = async () => (await system.call("/echo/")).headers.get("x-platform");
  for (const [action, value] of [
    ["Deploy", "acme"],
    ["Undeploy", null],
  ] as const) {
    await button(page, action).click();
    await page.getByRole("dialog").getByRole("button", { name: action }).click();
    await expect.poll(header).toBe(value);
  }
});

test("a limit in the organisation's flows counts no subscriptions", async ({ page, system }) => {
  const request = [{ policy: "rate-limit", configuration: { rate: { limit: 5, periodTime: 1 } } }];
  const spec = { flows: [{ request }] };
  await system.apply([{ apiVersion: "tidegate/v1", kind: "Organization", metadata: { name: "Acme" }, spec }]);
  await page.goto(system.url("organization-flows?step=flows[0].request[0]"));
  await expect(page.getByRole("dialog")).toContainText("per API");
  await expect(page.getByLabel("Count per", { exact: true })).toBeVisible();
});

test("every policy has a form that needs no YAML", async ({ page, system }) => {
  test.slow();
  const listed: { name: string; kind: string }[] = await system.json("explain");
  const policies = listed.filter(({ kind }) => kind.startsWith("policy")).map(({ name }) => name);
  // Steps without their required fields cannot be stored, so they stay unsaved.
  const request = policies.map((policy) => ({ policy }));
  await system.apply([system.api("studio-forms", { flows: [{ name: "All" }] })]);
  await page.goto(system.url("apis/studio-forms/policies?settings=open&panel=yaml"));
  await page.getByRole("textbox", { name: "Flow settings as YAML" }).fill(JSON.stringify({ request }));
  await page.getByRole("dialog").getByText("Form", { exact: true }).click();
  await button(page, "Done").click();
  const panel = page.getByRole("dialog");
  for (const [index, policy] of policies.entries()) {
    await page.evaluate((step) => {
      history.pushState(null, "", `?step=flows[0].request[${step}]`);
      dispatchEvent(new PopStateEvent("popstate"));
    }, index);
    await page.locator(`[id="studio-flows[0].request[${index}]"][aria-current]`).waitFor();
    const unfolded = await panel.evaluate(async (form) => {
      // Opens every group and gives every list an item, as deep as they go.
      const used = new Set<Element>();
      for (let depth = 0; depth < 4; depth++) {
        const controls = [...form.querySelectorAll<HTMLElement>("details:not([open]) > summary, button")].filter(
          (control) => !used.has(control) && (control.tagName === "SUMMARY" || control.textContent.startsWith("Add ")),
        );
        for (const control of controls) {
          used.add(control);
          control.click();
          await new Promise((resolve) => setTimeout(resolve));
        }
      }
      const editors = [...form.querySelectorAll(".code-frame, [aria-busy]")];
      return { hasYaml: editors.some((editor) => !editor.closest("[data-media-type]")), text: form.textContent };
    });
    expect(unfolded.hasYaml, policy).toBe(false);
    expect(unfolded.text, policy).toContain("Step name");
  }
});

test("a dictionary and a policy group are created, deployed and used", async ({ page, system }) => {
  const dialog = page.getByRole("dialog");
  const create = async (list: string, name: string) => {
    await page.goto(system.url(`${list}?dialog=new`));
    await dialog.getByLabel(/^Name/).fill(name);
  };
  const deploy = async () => {
    await save(page);
    await button(page, "Deploy").click();
    await dialog.getByLabel("Label").fill("first");
    await dialog.getByRole("button", { name: "Deploy" }).click();
    await expect(page.getByText("Deployed", { exact: true })).toBeVisible();
    await expectAccessible(page);
  };
  await create("dictionaries", "Studio regions");
  await button(page, "Create").click();
  await button(page, "Add entry").click();
  await page.getByLabel("Key 1").fill("DE");
  await page.getByLabel("Value 1").fill("eu-1");
  await deploy();

  await create("policy-groups", "Studio stamp");
  await dialog.getByLabel("Phase").selectOption("Response");
  await button(page, "Create").click();
  await button(page, "Add step to response").click();
  await page.getByRole("button", { name: /^Transform headers/ }).click();
  await button(page, "Add header").first().click();
  await dialog.getByLabel(/^Name/).fill("X-Region");
  await dialog.getByLabel("Value", { exact: true }).fill("{#dictionaries['studio-regions']['DE']}");
  await button(page, "Done").click();
  await deploy();
  const group = page.url();

  await system.apply([system.api("studio-shared", { flows: [{ name: "Shared" }] })]);
  await page.goto(system.url("apis/studio-shared/policies?add=flows[0].response"));
  await page.getByRole("button", { name: "Studio stamp" }).click();
  await button(page, "Done").click();
  await save(page);
  await system.run("deploy studio-shared --wait");
  expect((await system.call("/studio-shared")).headers.get("x-region")).toBe("eu-1");

  await page.goto(group);
  await expect(page.getByRole("link", { name: "studio-shared" })).toBeVisible();
  await page.getByRole("tab", { name: "Deployments" }).click();
  await expect(page.getByRole("row", { name: /Current first/ })).toBeVisible();

  await page.goto(group);
  await button(page, "Add step to response").click();
  await page.getByRole("button", { name: /^Data cache/ }).click();
  await dialog.getByText("YAML", { exact: true }).click();
  const step = { policy: "data-cache", configuration: { resource: "absent", cacheKey: "k", defaultOperation: "GET" } };
  await dialog.getByRole("textbox", { name: /as YAML/ }).fill(JSON.stringify(step));
  await button(page, "Done").click();
  await save(page);
  await button(page, "Deploy").click();
  await expect(dialog.getByRole("region", { name: "Warnings" })).toContainText(/studio-shared.*missing-resource/);

  await page.goto(system.url("dictionaries/studio-regions"));
  await button(page, "Undeploy").click();
  await expect(dialog.getByRole("region", { name: "Breaking changes" })).toContainText(/studio-shared.*missing/);
  await dialog.getByRole("button", { name: "Undeploy" }).click();
  await expect(page.getByText("Not deployed")).toBeVisible();
  await page.reload();
  await button(page, "Delete").click();
  await dialog.getByRole("textbox").fill("Studio regions");
  await dialog.getByRole("button", { name: "Delete" }).click();
  await expect(page.getByRole("heading", { name: "Dictionaries" })).toBeVisible();
  expect(await system.run("get dictionaries")).not.toContain("Studio regions");
});
