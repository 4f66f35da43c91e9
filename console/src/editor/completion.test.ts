import { expect, test } from "vitest";
import { completionsOf } from "./completion";

const variables = [
  { name: "request", properties: ["method", "path", "params"] },
  { name: "response", properties: [] },
];

test.each([
  ["{#", 0, ["request", "response"]],
  ["id {#REQ", 3, ["request"]],
  ["{#request.method == #request.pa", 2, ["path", "params"]],
  ["{#request.path", 4, []],
  ["{#unknown.", 0, []],
  ["{#request.path} #re", 0, []],
])("%s is completed", (text, typed, names) => {
  expect(completionsOf(text, variables)).toEqual({ typed, names });
});
