import { expect, test } from "vitest";
import { isBelow, parseIsolated, withServers } from "./isolate";

test("nothing that a viewer would load remains, and local references do", () => {
  const remote = "https://files.example/x";
  const schema = {
    $id: remote,
    properties: { $ref: { type: "string" }, own: { $ref: "#/components/schemas/Own" } },
    discriminator: { propertyName: "kind", mapping: { a: remote, b: "#/components/schemas/Own", c: "Own" } },
  };
  const text = JSON.stringify({
    info: { "x-logo": { url: remote }, description: "a <STYLE>" },
    schema,
    link: { operationRef: remote },
    login: { type: "openIdConnect", openIdConnectUrl: remote },
  });
  expect(parseIsolated(text)).toEqual({
    info: { description: "a &lt;STYLE>" },
    schema: {
      properties: schema.properties,
      discriminator: { propertyName: "kind", mapping: { b: "#/components/schemas/Own", c: "Own" } },
    },
    link: {},
    login: { type: "http", scheme: "bearer" },
  });
  const replaced = parseIsolated(JSON.stringify({ a: { $ref: "other.yaml#/A" }, b: { externalValue: remote } }));
  expect(JSON.stringify(replaced)).not.toMatch(/\$ref|externalValue/);
});

test("the gateway replaces the servers of every operation", () => {
  const servers = [{ url: "https://backend.example" }];
  const paths = { "/a": { servers, get: { servers, summary: "A" } } };
  expect(withServers({ openapi: "3.0.3", servers, paths }, ["https://api.example/shop/"])).toEqual({
    openapi: "3.0.3",
    servers: [{ url: "https://api.example/shop" }],
    paths: { "/a": { get: { summary: "A" } } },
  });
  expect(withServers({ swagger: "2.0" }, ["http://api.example:81/shop"])).toMatchObject({
    host: "api.example:81",
    basePath: "/shop",
    schemes: ["http"],
  });
});

test("a URL is below a base only at a segment", () => {
  const below = (url: string) => isBelow(url, ["https://api.example/shop"]);
  expect(["https://api.example/shop?a=1", "https://api.example/shop/items"].map(below)).toEqual([true, true]);
  expect(["https://api.example/shopping", "https://api.example/shop/../x", "/shop"].some(below)).toBe(false);
});
