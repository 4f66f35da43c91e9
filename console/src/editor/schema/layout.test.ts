import { expect, test } from "vitest";
import type { Json } from "../json";
import { layoutOf } from "./layout";
import { summaryOf } from "./summary";

const object = (properties: Record<string, Json>) => ({ type: "object", properties });
const text = { type: "string" };
const limiter = {
  ...object({
    rate: object({
      key: text,
      limit: { type: "integer" },
      count: { type: "integer", default: 1 },
      unit: { enum: ["SECONDS", "MINUTES"], default: "SECONDS" },
    }),
    headers: { type: "array", items: object({ name: text }) },
  }),
  "x-form": {
    summary: ["{rate.limit} requests per {rate.count} {rate.unit}", "Sets {headers.name}"],
    rows: [{ "rate.limit": "Requests", "rate.unit": "Unit" }],
  },
};

function paths(root: Json, value: Json) {
  const { rows, advanced } = layoutOf(root, value);
  return [...rows, advanced].map((fields) => fields.map(({ at }) => at.join(".")).join(" "));
}

test("annotated fields come first, and all others are advanced", () => {
  expect(paths(limiter, {})).toEqual(["rate.limit rate.unit", "rate.key rate.count headers"]);
  expect(paths(limiter, { rate: "no object" })).toEqual(["rate headers"]);
});

test("a long form without annotations begins with its required and its first fields", () => {
  const root = { ...object(Object.fromEntries([..."abcdefg"].map((name) => [name, text]))), required: ["g"] };
  expect(paths(root, {})).toEqual(["g", "a", "b", "c", "d e f"]);
});

test.each<[Json, string]>([
  [{ rate: { limit: 5 } }, "5 requests per second"],
  [{ rate: { limit: 5, count: 10, unit: "MINUTES" } }, "5 requests per 10 minutes"],
  [{ rate: { limit: 0 }, headers: [..."abcde"].map((name) => ({ name })) }, "Sets a, b, c and 2 more"],
  [{}, ""],
])("%j is summarised as %s", (value, summary) => {
  expect(summaryOf(limiter, value)).toBe(summary);
});

test("a summary without a template leaves out credentials and code", () => {
  const root = object({ clientSecret: text, script: { ...text, contentMediaType: "text/javascript" }, realm: text });
  expect(summaryOf(root, { clientSecret: "s", script: "1", realm: "shop" })).toBe("Realm: shop");
});

test.each(["x-secret", "x-sensitive"])("a summary leaves out a field with %s", (mark) => {
  const root = object({ content: { ...text, [mark]: true }, realm: text });
  expect(summaryOf(root, { content: "s", realm: "shop" })).toBe("Realm: shop");
});
