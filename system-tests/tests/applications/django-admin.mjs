// Usage: django-admin.mjs URL PASSWORD. Logs in to Django's admin, and adds a group.
import assert from "node:assert/strict";
import { createRequire } from "node:module";

// Unlike `import`, `require` looks in NODE_PATH.
const { chromium } = createRequire(import.meta.url)("playwright-core");
const [url, password] = process.argv.slice(2);

const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium-headless-shell",
  args: ["--host-resolver-rules=MAP localhost 127.0.0.1, MAP * ~NOTFOUND"],
});
try {
  // The certificate of `tidegate dev` is self-signed.
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  const submit = async (name) => {
    const [response] = await Promise.all([
      page.waitForResponse((sent) => sent.request().method() === "POST"),
      page.getByRole("button", { name, exact: true }).click(),
    ]);
    assert.equal(response.status(), 302, `the status after "${name}"`);
  };
  await page.goto(`${url}/admin`);
  await page.getByLabel("Username").fill("admin");
  await page.getByLabel("Password").fill(password);
  await submit("Log in");
  await page.locator(".model-group .addlink").click();
  await page.getByLabel("Name").fill("Editors");
  await submit("Save");
  await page.getByText("was added successfully").waitFor();
  assert.equal(page.url(), `${url}/admin/auth/group/`);
} finally {
  await browser.close();
}
