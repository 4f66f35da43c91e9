import { expect, test } from "vitest";
import { fromYaml, locator, toYaml } from "./yaml";

test("values survive a round trip", () => {
  const value = { big: 9007199254740993n, small: 7, text: "007", condition: "{#request.path == '/'}" };
  expect(fromYaml(toYaml(value))).toEqual({ value });
});

test("a byte order mark and CRLF change nothing", () => {
  expect(fromYaml("\uFEFFa: 1\r\nb: [x]\r\n")).toEqual({ value: { a: 1, b: ["x"] } });
});

test("a missing field is marked at its parent", () => {
  const text = "plans:\n  - name: Gold\n    security:\n      type: x\n";
  const marked = (...path: (string | number)[]) => text.slice(...locator(text)(path));
  expect(marked("plans", 0, "name")).toBe("Gold");
  expect(marked("plans", 0, "security", "configuration", "key")).toBe("security");
});
