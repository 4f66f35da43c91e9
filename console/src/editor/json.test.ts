import { expect, test } from "vitest";
import { formatPath, getIn, merge, parseJson, parsePath, setIn, stringifyJson } from "./json";

test("an edit keeps every other field, also an integer beyond 2^53", () => {
  const text = '{"a":{"b":1,"unknown":9007199254740993},"list":[1,2]}';
  expect(stringifyJson(setIn(parseJson(text), ["a", "b"], 2))).toBe(text.replace('"b":1', '"b":2'));
});

test("an edit creates parents, and a removal does not", () => {
  expect(setIn({}, ["a", 0, "b"], true)).toEqual({ a: [{ b: true }] });
  expect(setIn({}, ["a", 0, "b"], undefined)).toEqual({});
  expect(setIn({ a: [1, 2, 3] }, ["a", 1], undefined)).toEqual({ a: [1, 3] });
});

test("fields may have the names of object properties", () => {
  expect(getIn({}, ["constructor"])).toBeUndefined();
  expect(stringifyJson(setIn({}, ["__proto__", "a"], 1))).toBe('{"__proto__":{"a":1}}');
});

test("changes merge unless they overlap", () => {
  const base = { a: 1, b: { c: 1, d: 1 } };
  expect(merge(base, { b: { c: 2, d: 1 } }, { a: 1, b: { c: 1, d: 2 } })).toEqual({ value: { b: { c: 2, d: 2 } } });
  expect(merge(base, { ...base, a: 2 }, { ...base, a: 3 })).toBeUndefined();
});

test("paths are written as in violations", () => {
  expect(parsePath("plans[10].security.type")).toEqual(["plans", 10, "security", "type"]);
  expect(formatPath(["plans", 10, "name"])).toBe("plans[10].name");
});
