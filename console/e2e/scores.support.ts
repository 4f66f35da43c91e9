/** The inputs of the tests of scores. */

import type { Page } from "@playwright/test";
import type { System } from "./system";

const filler = Array.from({ length: 80 }, (_, number) => `x-note-${number}: padding\n`).join("");

/** Its server, in line 84, has no TLS. */
export const OPENAPI = `openapi: 3.0.3
info: {title: Shop, version: '1', description: Orders, contact: {name: Shop team}}
paths: {}
${filler}servers: [{url: 'http://shop.test'}]
`;

/** Creates an environment, so that its rulesets reach no other test. Returns a function that makes its URLs. */
export async function environment(system: System, id: string): Promise<(path: string) => string> {
  await system.run(`environment create ${id}`);
  return (path) => system.url(path).replace("/DEFAULT/", `/${id}/`);
}

export async function upload(page: Page, button: string, name: string, buffer: Buffer): Promise<void> {
  const chooser = page.waitForEvent("filechooser");
  await page.getByRole("button", { name: button }).click();
  await (await chooser).setFiles({ name, mimeType: "text/plain", buffer });
}
