/** Prepares an OpenAPI document for a viewer. */

import { isObject, type Json, type JsonObject } from "@/editor/json";

const isRemote = (value: unknown): value is string => typeof value === "string" && !value.startsWith("#");

/** Parses a document, and replaces whatever would make a viewer load something or restyle the portal. */
export function parseIsolated(text: string): JsonObject {
  const document: Json = JSON.parse(text, (field, value) => {
    if (field === "x-logo" || (field === "$id" && typeof value === "string")) return undefined;
    if (field === "operationRef" && isRemote(value)) return undefined;
    if (/description|summary/i.test(field) && typeof value === "string")
      return value.replace(/<(?=style|form)/gi, "&lt;");
    return isObject(value) ? isolate(value) : value;
  });
  if (!isObject(document)) throw new Error("it is not an OpenAPI document");
  return document;
}

function isolate(object: JsonObject): JsonObject {
  const { $ref, externalValue, ...rest } = object;
  if (isRemote($ref)) return { ...rest, name: $ref, description: "This reference to another document is not loaded." };
  if (typeof externalValue === "string") return { value: externalValue, ...rest };
  if (object.type === "openIdConnect") return { type: "http", scheme: "bearer", description: object.description };
  if (typeof object.propertyName === "string" && isObject(object.mapping)) {
    const local = Object.entries(object.mapping).filter(([, target]) => !isRemote(target) || /^[\w.-]+$/.test(target));
    return { ...object, mapping: Object.fromEntries(local) };
  }
  return object;
}

/** Returns the document with `urls` as the servers of every operation; unchanged if there are none. */
export function withServers(document: JsonObject, urls: string[]): JsonObject {
  const servers = urls.flatMap((url) =>
    /^https?:\/\//i.test(url) && URL.canParse(url) ? [url.replace(/\/+$/, "")] : [],
  );
  if (!servers[0]) return document;
  const paths = mapValues(document.paths, (path) => mapValues(withoutServers(path), withoutServers));
  if (document.swagger === undefined) return { ...document, paths, servers: servers.map((url) => ({ url })) };
  const { host, pathname, protocol } = new URL(servers[0]);
  return { ...document, paths, host, basePath: pathname, schemes: [protocol.slice(0, -1)] };
}

function mapValues(value: Json | undefined, change: (item: Json | undefined) => Json | undefined): Json | undefined {
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([field, item]) => [field, change(item)]));
}

function withoutServers(value: Json | undefined): Json | undefined {
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).filter(([field]) => !["servers", "schemes"].includes(field)));
}

/** Returns whether `url` is one of `bases`, or below one. */
export function isBelow(url: string, bases: string[]): boolean {
  const prefix = (text: string) => {
    const parsed = URL.parse(text);
    return parsed ? `${parsed.origin}${parsed.pathname.replace(/\/*$/, "/")}` : undefined;
  };
  return bases.map(prefix).some((base) => base !== undefined && prefix(url)?.startsWith(base));
}
