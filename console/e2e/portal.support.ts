/** The content and the steps of the portal's tests. */

import { join } from "node:path";
import { expect, type Page } from "@playwright/test";
import { submitLogin } from "./fixtures";
import type { System } from "./system";

export const PUBLIC = { lifecycleState: "published", visibility: "public" };

export const portalUrl = (system: System, path = "") => `${system.endpoints.control[0]?.portal}${path}`;
export const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
export const link = (page: Page, name: string) => page.getByRole("link", { name, exact: true });
export const inDialog = (page: Page, name: string) =>
  page.getByRole("dialog").getByRole("button", { name, exact: true });
export const snippet = (page: Page, name: string) => page.getByRole("figure", { name, exact: true }).getByRole("code");

export function manifest(kind: string, name: string, spec: object): object {
  return { apiVersion: "tidegate/v1", kind, metadata: { name }, spec };
}

/** Returns a published page. Content that is not text is written as JSON. */
export function pageOf(api: string | undefined, title: string, type: string, content: string | object, spec = {}) {
  const text = typeof content === "string" ? content : JSON.stringify(content);
  return manifest("Page", `${api ?? "portal"}-${title}`, { api, title, type, content: text, published: true, ...spec });
}

export function plan(name: string, type: string, spec = {}): object {
  return { name, security: { type }, status: "published", ...spec };
}

export async function openAsVisitor(page: Page, url: string): Promise<void> {
  await page.context().clearCookies();
  await page.goto(url);
}

export async function openAsConsumer(page: Page, system: System, path: string, user: string): Promise<void> {
  await openAsVisitor(page, portalUrl(system, `login?next=/${path}`));
  await submitLogin(page, user);
  await expect(button(page, `Account of ${user}`)).toBeVisible();
}

export async function createApplication(page: Page, name: string): Promise<void> {
  await button(page, "New application").click();
  await page.getByRole("dialog").getByLabel("Name").fill(name);
  await inDialog(page, "Create").click();
  await expect(page.getByRole("dialog")).toHaveCount(0);
}

/** Returns the ID at the end of the URL, once the page shows a subscription. */
export async function subscriptionId(page: Page): Promise<string> {
  await expect(page).toHaveURL(/\/subscriptions\//);
  return page.url().split("/").at(-1) ?? "";
}

export const LOGO_PIXELS = 96;

/** Draws a PNG image, uploads it, and returns its hash. */
export async function uploadLogo(page: Page, system: System, ...options: string[]): Promise<string> {
  const path = join(system.folder, "logo.png");
  await page.setContent(`<svg width="${LOGO_PIXELS}" height="${LOGO_PIXELS}" viewBox="0 0 8 8" style="display: block">
    <rect width="8" height="8" rx="2" fill="#f76707"/><path d="M2 6 4 2l2 4-2-1z" fill="white"/></svg>`);
  await page.locator("svg").screenshot({ path, omitBackground: true });
  return (await system.run(["media", "upload", path, ...options])).trim();
}

/** Returns a listener at `/<id>` that try-it may call. */
export function corsListener(system: System, id: string): object {
  const allowOrigin = [new URL(portalUrl(system)).origin];
  const allowHeaders = ["X-Gravitee-Api-Key", "Authorization", "Content-Type"];
  const cors = { enabled: true, allowOrigin, allowMethods: ["GET", "POST"], allowHeaders };
  return { type: "http", paths: [{ path: `/${id}` }], entrypoints: [{ type: "http-proxy" }], cors };
}

export function kafkaSpec(host: string, bootstrapServers: string): object {
  const endpoints = [{ name: "brokers", type: "native-kafka", configuration: { bootstrapServers } }];
  return {
    ...PUBLIC,
    type: "native",
    listeners: [{ type: "kafka", host, entrypoints: [{ type: "native-kafka" }] }],
    endpointGroups: [{ name: "default", type: "native-kafka", endpoints }],
    plans: [plan("Streaming", "api-key", { validation: "manual" })],
  };
}

const parcel = { $ref: "#/components/schemas/Parcel" };
const body = { content: { "application/json": { schema: parcel } } };
const PARCEL = {
  type: "object",
  required: ["id"],
  properties: {
    id: { type: "string", description: "The tracking number.", example: "TG-1042" },
    status: { type: "string", enum: ["announced", "in-transit", "delivered"] },
    recipient: { type: "object", properties: { name: { type: "string" }, postcode: { type: "string" } } },
  },
};

export const OPENAPI = {
  openapi: "3.0.3",
  info: { title: "Parcels", version: "2.1", description: "Announce parcels, and follow them **to the door**." },
  servers: [{ url: "/backend" }],
  paths: {
    "/parcels": {
      get: {
        tags: ["Parcels"],
        summary: "List parcels",
        operationId: "listParcels",
        responses: { 200: { description: "A parcel", ...body } },
      },
      post: {
        tags: ["Parcels"],
        summary: "Announce a parcel",
        requestBody: body,
        responses: { 201: { description: "Announced" } },
      },
    },
  },
  components: { schemas: { Parcel: PARCEL } },
};

export const ASYNCAPI = {
  asyncapi: "3.0.0",
  info: { title: "Parcel events", version: "1.0", description: "One event for each **scan** of a parcel." },
  defaultContentType: "application/json",
  channels: {
    scans: {
      address: "parcels.scanned",
      messages: { Scanned: { payload: parcel, examples: [{ payload: { id: "TG-1042", status: "delivered" } }] } },
    },
  },
  operations: { scanned: { action: "send", summary: "A parcel was scanned", channel: { $ref: "#/channels/scans" } } },
  components: OPENAPI.components,
};

const HOME = `# Ship with one call

The Parcels API announces shipments, prints labels and follows each parcel to the door.

## Getting started

1. Subscribe to a plan.
2. Send your key with each request.
3. Read about [errors](Guides/Errors#retrying) before you go live.

\`\`\`sh
curl -H "X-Gravitee-Api-Key: $KEY" "$BASE/parcels"
\`\`\`

| Service | Delivery | Weight up to |
| --- | --- | --- |
| Standard | 2 to 3 days | 31.5 kg |
| Express | next morning | 20 kg |

> Addresses are checked when a parcel is announced.
`;

const ERRORS = `= Errors

Every error has a status and a \`message\`.

== Retrying

NOTE: Wait before you repeat a request.

|===
| Status | Meaning

| 401 | The key is missing or revoked
| 429 | The quota is used up
|===
`;

export const termsOf = (api: string, text = "Use the data only to ship your own parcels.") =>
  pageOf(api, "Terms", "markdown", `# Terms of use\n\n${text}`, { order: 9 });

/** Publishes an API that echoes requests, with a page of each type and a plan with terms and approval. */
export async function publishParcels(system: System, id: string, spec = {}): Promise<void> {
  const business = {
    description: "For shops in production.",
    characteristics: ["100,000 requests a day", "Support by telephone"],
    validation: "manual",
    generalConditions: `${id}-Terms`,
  };
  const trial = { description: "For a first look.", characteristics: ["100 requests a day"], validation: "auto" };
  const api = system.api(id, {
    ...PUBLIC,
    description: "Announce shipments, print labels and track deliveries.",
    listeners: [corsListener(system, id)],
    plans: [plan("Business", "api-key", business), plan("Trial", "api-key", trial)],
    ...spec,
  });
  const hash = await system.run("media upload - --name rates.csv", "zone,price\n1,4.90\n");
  const translations = { fr: { title: "Accueil", content: "# Expédiez en un appel" } };
  const attachedMedia = [{ name: "rates.csv", hash: hash.trim() }];
  const configuration = { tryIt: "true", displayOperationId: "true" };
  await system.apply(
    [
      api,
      pageOf(id, "Home", "markdown", HOME, { homepage: true, translations, attachedMedia }),
      pageOf(id, "Reference", "openapi", OPENAPI, { configuration, order: 1 }),
      pageOf(id, "Schemas", "openapi", OPENAPI, { configuration: { viewer: "Redoc" }, order: 2 }),
      pageOf(id, "Events", "asyncapi", ASYNCAPI, { order: 3 }),
      manifest("Page", `${id}-Guides`, { api: id, title: "Guides", type: "folder", order: 4 }),
      pageOf(id, "Errors", "asciidoc", ERRORS, { parent: `${id}-Guides` }),
      termsOf(id),
    ],
    "--deploy",
    "--wait",
  );
}
