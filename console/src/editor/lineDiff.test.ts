import { expect, test } from "vitest";
import { lineDiff } from "./lineDiff";

test("only the lines that differ are marked", () => {
  const [a, b] = ["target: a\nname: x\ntype: y\n", "target: b\nname: x\nflows:\n  - name: x2\ntype: y\n"];
  const changed = lineDiff(a, b).map((one) => [a.slice(one.fromA, one.toA), b.slice(one.fromB, one.toB)]);
  expect(changed).toEqual([
    ["target: a\n", "target: b\n"],
    ["", "flows:\n  - name: x2\n"],
  ]);
});
