/** The CORS settings with which the portal's "Try it" can call an API. */

import { getIn, isObject, type Json, type JsonObject, listAt, textAt } from "@/editor/json";

const METHODS = ["GET", "POST", "PUT", "PATCH", "DELETE"];
const HEADERS = ["X-Gravitee-Api-Key", "Authorization", "Content-Type"];

const isEnabled = (cors: Json | undefined) => textAt(cors, "enabled").toLowerCase() === "true";

function matches(pattern: string, origin: string): boolean {
  try {
    return pattern === "*" || pattern === origin || new RegExp(`^(?:${pattern})$`, "i").test(origin);
  } catch {
    return false;
  }
}

export function allowsOrigin(cors: Json | undefined, origin: string): boolean {
  return isEnabled(cors) && listAt(cors, "allowOrigin").some((pattern) => matches(textAt(pattern), origin));
}

/** Adds an origin, and the methods and headers that it needs. Settings that were turned off do not come back. */
export function withOrigin(cors: Json | undefined, origin: string, plans: Json[]): JsonObject {
  const kept = isObject(cors) && isEnabled(cors) ? cors : {};
  const add = (field: string, values: string[]) => [...new Set([...listAt(kept, field), ...values])];
  const keyHeaders = plans
    .map((plan) => textAt(getIn(plan, ["security", "configuration"]), "apiKeyHeader"))
    .filter(Boolean);
  return {
    ...kept,
    enabled: true,
    allowOrigin: add("allowOrigin", [origin]),
    allowMethods: add("allowMethods", METHODS),
    allowHeaders: add("allowHeaders", [...HEADERS, ...keyHeaders]),
  };
}
