/** The APIs and the backend of the tests of analytics. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { QueryAnalyticsResponseSchema } from "@admin/analytics_pb";
import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { expect, type Page } from "@playwright/test";

/** Starts a backend on loopback. The query of a request has the `status`, `delay` and `size` of its response. */
export async function startBackend() {
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://backend");
    const number = (name: string) => Number(searchParams.get(name));
    const status = pathname.startsWith("/spare") && !backend.isSpareUp ? 503 : number("status") || 200;
    request.resume();
    setTimeout(() => {
      response.writeHead(status, { "Content-Type": "application/json" });
      response.end(JSON.stringify({ note: "<b>bold</b>", items: "x".repeat(number("size")) }));
    }, number("delay"));
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  const backend = { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, isSpareUp: true };
  return backend;
}

const BOTH = { mode: { entrypoint: true, endpoint: true }, phase: { request: true, response: true } };

/** The `spec` of an API with a keyless and a keyed plan, mapped paths, logging, and perhaps health checks. */
export function proxySpec(id: string, backend: { url: string }, isChecked = false): object {
  const configuration = {
    schedule: "* * * * * *",
    target: "/health",
    overrideEndpointPath: false,
    successThreshold: 1,
    failureThreshold: 1,
  };
  const endpoint = (name: string) => ({
    name,
    type: "http-proxy",
    secondary: name === "spare",
    configuration: { target: `${backend.url}/${name}` },
  });
  const pathMappings = ["/items", "/items/:id", "/items/:id/history"];
  return {
    listeners: [{ type: "http", paths: [{ path: `/${id}` }], pathMappings, entrypoints: [{ type: "http-proxy" }] }],
    endpointGroups: [
      {
        name: "default",
        type: "http-proxy",
        services: isChecked ? { healthCheck: { type: "http-health-check", configuration } } : {},
        endpoints: [endpoint("main"), endpoint("spare")],
      },
    ],
    plans: [
      { name: "Free", security: { type: "key-less" }, status: "published" },
      { name: "Gold", security: { type: "api-key" }, status: "published" },
    ],
    analytics: { enabled: true, logging: { ...BOTH, content: { headers: true, payload: true } } },
  };
}

/** The `spec` of an API whose stream has three messages, of which the first is logged. */
export function streamSpec(id: string): object {
  const configuration = { messageContent: '{"price": 12}', messageCount: 3, messageInterval: 10 };
  return {
    type: "message",
    listeners: [{ type: "http", paths: [{ path: `/${id}` }], entrypoints: [{ type: "sse" }] }],
    endpointGroups: [{ name: "default", type: "mock", endpoints: [{ name: "sample", type: "mock", configuration }] }],
    analytics: {
      enabled: true,
      messageSampling: { type: "count", value: "10" },
      logging: { ...BOTH, content: { messageHeaders: true, messagePayload: true, messageMetadata: true } },
    },
  };
}

export function manifest(kind: string, name: string, spec: object): object {
  return { apiVersion: "tidegate/v1", kind, metadata: { name }, spec };
}

/** Refreshes until a check passes, since edges report every few seconds. */
export async function refreshUntil(page: Page, check: (options: { timeout: number }) => Promise<void>): Promise<void> {
  await expect(async () => {
    await page.getByRole("button", { name: "Refresh", exact: true }).click();
    await check({ timeout: 1000 });
  }).toPass({ timeout: 60_000, intervals: [100] });
}

const START = Date.UTC(2027, 0, 31, 12);

/** Gives every query of the page three buckets, of which the second is a gap, and a missing node and losses. */
export async function mockIncompleteCounts(page: Page): Promise<void> {
  const kafka = { produce: { requests: 9n, rejected: 4n }, records: { passed: 5n, unreadable: 2n } };
  const total = { requests: 12n, kafka, latency: { p50Ms: 2, p95Ms: 8, p99Ms: 9 } };
  const buckets = [0, 1, 2].map((index) => ({
    timeMs: BigInt(START + index * 60_000),
    statistics: index === 1 ? undefined : { ...total, requests: 6n },
  }));
  const response: MessageInitShape<typeof QueryAnalyticsResponseSchema> = {
    ...{ fromMs: BigInt(START), toMs: BigInt(START + 180_000), intervalMs: 60_000n, hasData: true, total, buckets },
    groups: [{ key: "2xx", total, buckets }],
    missingNodes: [3n],
    losses: { requests: 7n, sampledRecords: 1200n },
  };
  const frame = (flags: number, payload: Uint8Array) => {
    const head = Buffer.from([flags, 0, 0, 0, 0]);
    head.writeUInt32BE(payload.length, 1);
    return Buffer.concat([head, payload]);
  };
  const message = toBinary(QueryAnalyticsResponseSchema, create(QueryAnalyticsResponseSchema, response));
  const body = Buffer.concat([frame(0, message), frame(0x80, Buffer.from("grpc-status: 0\r\n"))]);
  await page.route("**/QueryAnalytics", (route) => route.fulfill({ contentType: "application/grpc-web+proto", body }));
}
