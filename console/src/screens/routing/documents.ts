/** Describes the documents of gateways and routes. */

import { getIn, type Json, listAt, textAt } from "@/editor/json";

const distinct = (texts: string[]) => [...new Set(texts.filter(Boolean))];

export const gatewaysOf = (route: Json) => distinct(listAt(route, "parents").map((one) => textAt(one, "gateway")));
export const apisOf = (route: Json) => distinct(listAt(route, "rules").map((rule) => textAt(rule, "api")));

export function portsOf(gateway: Json): string[] {
  return listAt(gateway, "ports").map(
    (one) => `${textAt(one, "protocol").toUpperCase() || "HTTP"} ${textAt(one, "port")}`,
  );
}

/** Returns the hosts of a gateway or a route; `*` is any. */
export function hostsOf(document: Json): string[] {
  const listeners = listAt(document, "ports").flatMap((port) => listAt(port, "listeners"));
  const parents = listAt(document, "parents").map((parent) => listAt(parent, "hosts").map((host) => textAt(host)));
  return distinct([
    ...listeners.map((listener) => textAt(listener, "host") || "*"),
    ...parents.flatMap((hosts) => (hosts.length > 0 ? hosts : ["*"])),
  ]);
}

export interface Rule {
  index: number;
  /** Its name or else its index, as in analytics. */
  name: string;
  matches: string[];
  api: string;
  backends: string[];
}

export function rulesOf(route: Json): Rule[] {
  return listAt(route, "rules").map((rule, index) => {
    const matches = listAt(rule, "matches");
    return {
      index,
      name: textAt(rule, "name") || String(index),
      matches: (matches.length > 0 ? matches : [{}]).map(describeMatch),
      api: textAt(rule, "api"),
      backends: backendsOf(rule),
    };
  });
}

function describeMatch(match: Json): string {
  const type = ["exact", "regex"].find((one) => getIn(match, ["path", one])) ?? "prefix";
  const values = (field: string, noun: string) =>
    listAt(match, field).map(
      (one) => `${noun} ${textAt(one, "name")}${textAt(one, "regex") === "true" ? "~" : "="}${textAt(one, "value")}`,
    );
  const path = `${type} ${textAt(match, "path", type) || "/"}`;
  return [textAt(match, "method"), path, ...values("headers", "header"), ...values("query", "query")]
    .filter(Boolean)
    .join(", ");
}

function backendsOf(rule: Json): string[] {
  if (getIn(rule, ["invalid"])) return [`Invalid: ${textAt(rule, "invalid")}`];
  if (getIn(rule, ["filters", "redirect"])) return ["Redirect"];
  return listAt(rule, "backends").map((backend, _, all) => {
    const target = describeTarget(getIn(backend, ["upstream", "target"]));
    return all.length > 1 ? `${target} (weight ${textAt(backend, "weight") || 1})` : target;
  });
}

function describeTarget(target: Json | undefined): string {
  const [service, address] = [getIn(target, ["service"]), getIn(target, ["address"])];
  if (service) return `${textAt(service, "namespace")}/${textAt(service, "name")}:${textAt(service, "port")}`;
  return address ? `${textAt(address, "host")}:${textAt(address, "port")}` : `Invalid: ${textAt(target, "invalid")}`;
}

/** Returns the query that selects the requests of these rules in analytics. */
export function trafficQuery(route: string, rules: Rule[]): string {
  return new URLSearchParams(rules.map(({ name }) => ["mappedPath", `${route}/${name}`])).toString();
}
