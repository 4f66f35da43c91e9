/** The `tidegate/v2` definitions that a new API starts with, and what follows from the user's choices. */

import { getIn, isEqual, type Json, type JsonObject, listAt, type Path, setIn, textAt } from "@/editor/json";
import { entrypointTypes, typeOf } from "../api/design/listeners";

export type ApiKind = "http" | "message" | "kafka" | "tcp" | "llm-proxy" | "mcp-proxy";

export const GROUP = ["endpointGroups", 0];
export const ENDPOINT = [...GROUP, "endpoints", 0];
export const PLAN = ["plans", 0];
export const BUDGET = ["flows", 0, "request", 0, "configuration"];

const KEYS = { name: "Default", security: { type: "api-key" } };
const PUSH = { name: "Push", mode: "push" };
const DAILY_BUDGET = {
  policy: "token-ratelimit",
  configuration: { rate: { limit: 8_000_000, periodTime: 1, periodTimeUnit: "DAYS" }, maxServerToolCalls: 0 },
};

function endpointGroup(type: string, configuration?: JsonObject): JsonObject {
  return { type, endpoints: [{ configuration }] };
}

/** They have short forms wherever those can express all fields of the form. */
export const TEMPLATES: Record<ApiKind, JsonObject> = {
  http: { target: {}, plans: [KEYS] },
  kafka: { type: "kafka", endpointGroups: [endpointGroup("native-kafka")], plans: [KEYS] },
  message: {
    type: "message",
    listeners: [{ type: "http", paths: [{}], entrypoints: [{ type: "sse" }] }],
    endpointGroups: [{ ...endpointGroup("kafka"), sharedConfiguration: { consumer: { enabled: true } } }],
    plans: [KEYS],
  },
  tcp: {
    type: "proxy",
    listeners: [{ type: "tcp", entrypoints: [{ type: "tcp-proxy" }] }],
    endpointGroups: [endpointGroup("tcp-proxy")],
    plans: [{ ...KEYS, security: { type: "key-less" } }],
  },
  "llm-proxy": {
    type: "llm-proxy",
    endpointGroups: [endpointGroup("llm-proxy", { provider: "OPEN_AI", models: [{}] })],
    plans: [KEYS],
    flows: [{ name: "Budget", request: [DAILY_BUDGET] }],
  },
  "mcp-proxy": { type: "mcp-proxy", target: {}, plans: [KEYS] },
};

export function kindOf(document: JsonObject): ApiKind {
  const type = typeOf(document);
  if (type === "message" || type === "llm-proxy" || type === "mcp-proxy" || type === "kafka") return type;
  return entrypointTypes(document).includes("tcp-proxy") ? "tcp" : "http";
}

export const isPush = (plan: Json | undefined): boolean => textAt(plan, "mode") === "push";

/** Returns the field with the API's address, and its value for a name. */
function addressOf(document: JsonObject, name: string): [Path, string | undefined] | undefined {
  const slug = name
    .toLowerCase()
    .match(/[a-z0-9]+/g)
    ?.join("-");
  const kind = kindOf(document);
  if (kind === "kafka") return [["host"], slug];
  if (!document.listeners) return [["path"], slug && `/${slug}`];
  const listener = listAt(document, "listeners").findIndex((one) => typeOf(one) === "http");
  return listener < 0 ? undefined : [["listeners", listener, "paths", 0, "path"], slug && `/${slug}`];
}

/** Returns an edited document whose address follows its name until it is changed, and whose parts fit its protocols. */
export function withDerived(before: JsonObject, edited: JsonObject): JsonObject {
  const [oldName, name] = [textAt(before, "name"), textAt(edited, "name")];
  const [path, suggested] = addressOf(edited, name) ?? [];
  const isSuggested = path && oldName !== name && getIn(edited, path) === addressOf(edited, oldName)?.[1];
  const document = isSuggested ? (setIn(edited, path, suggested) as JsonObject) : edited;
  const isRewired = !isEqual(entrypointTypes(before), entrypointTypes(document));
  return isRewired && kindOf(before) === "message" ? withProtocols(document) : document;
}

/** Returns a message API with the plans, and the sides of its broker, that its entrypoints need. */
export function withProtocols(document: JsonObject): JsonObject {
  const [types, plans] = [entrypointTypes(document), listAt(document, "plans")];
  const needed = [
    ...(types.some((type) => type !== "webhook") ? [plans.find((plan) => !isPush(plan)) ?? KEYS] : []),
    ...(types.includes("webhook") ? [plans.find(isPush) ?? PUSH] : []),
  ];
  const sides = {
    consumer: types.some((type) => type !== "http-post"),
    producer: types.includes("http-post") || types.includes("websocket"),
  };
  let next: Json | undefined = { ...document, plans: needed };
  if (typeOf(getIn(document, GROUP)) === "mock") return next;
  for (const [side, isNeeded] of Object.entries(sides)) {
    const at = [...GROUP, "sharedConfiguration", side];
    next = isNeeded ? setIn(next, [...at, "enabled"], true) : setIn(next, at, undefined);
  }
  return next as JsonObject;
}

export function withBroker(document: JsonObject, type: string): JsonObject {
  const group = endpointGroup(type, type === "mock" ? { messageContent: "hello" } : undefined);
  return withProtocols({ ...document, endpointGroups: [group] });
}
