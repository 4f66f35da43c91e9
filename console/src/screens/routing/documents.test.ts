import { expect, test } from "vitest";
import { hostsOf, portsOf, rulesOf, trafficQuery } from "./documents";

test("absent fields are shown with their defaults", () => {
  const gateway = { ports: [{ port: 80, listeners: [{ name: "web" }] }] };
  expect([portsOf(gateway), hostsOf(gateway)]).toEqual([["HTTP 80"], ["*"]]);
  expect(rulesOf({ rules: [{}] })).toMatchObject([{ name: "0", matches: ["prefix /"] }]);
});

test("a rule names its conditions and its backends", () => {
  const match = { method: "GET", path: { exact: "/a" }, headers: [{ name: "v", value: "2.*", regex: true }] };
  const web = { upstream: { target: { service: { namespace: "shop", name: "web", port: 80 } } }, weight: 0 };
  const gone = { upstream: { target: { invalid: "no such Service" } } };
  expect(rulesOf({ rules: [{ matches: [match], backends: [web, gone] }] })).toMatchObject([
    {
      matches: ["GET, exact /a, header v~2.*"],
      backends: ["shop/web:80 (weight 0)", "Invalid: no such Service (weight 1)"],
    },
  ]);
});

test("analytics find a rule by its name or its index", () => {
  const query = new URLSearchParams(trafficQuery("eu.shop", rulesOf({ rules: [{ name: "cart" }, {}] })));
  expect(query.getAll("mappedPath")).toEqual(["eu.shop/cart", "eu.shop/1"]);
});
