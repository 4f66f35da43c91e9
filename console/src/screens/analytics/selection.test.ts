import { expect, test } from "vitest";
import { conflictOf, parseRange, parseStatus, rangeParameters, selectionParameters, withParameters } from "./selection";

test("statuses are codes, classes, ranges or none", () => {
  expect(["404", "5XX", "400-403", "none"].map(parseStatus)).toEqual([
    { min: 404, max: 404 },
    { min: 500, max: 599 },
    { min: 400, max: 403 },
    { min: 0, max: 0 },
  ]);
  expect(["", "5x", "500-400", "4040", "-1"].flatMap((text) => parseStatus(text) ?? [])).toEqual([]);
});

test("a range survives the URL, and a wrong one becomes the default", () => {
  for (const range of ["1h", "7d", { from: 1_800_000_000_001, to: 1_800_000_010_000 }])
    expect(parseRange(withParameters("range=5m", rangeParameters(range)))).toEqual(range);
  for (const search of ["range=all", "range=constructor", "from=2027-01-02&to=2027-01-01", "from=x&to=y"])
    expect(parseRange(new URLSearchParams(search))).toBe("1h");
});

test("values keep their commas, and replace those in the URL", () => {
  const parameters = withParameters("api=old&range=5m", selectionParameters({ mappedPaths: ["/a,b", "/c&d"] }));
  expect([...parameters]).toEqual([
    ["range", "5m"],
    ["mappedPath", "/a,b"],
    ["mappedPath", "/c&d"],
  ]);
});

test("lists conflict only across families", () => {
  const selection = { apis: ["a"], statuses: ["5xx"], applications: ["b"] };
  expect(conflictOf(selection, "plans")).toBeUndefined();
  expect(conflictOf(selection, "apis")).toBeUndefined();
  expect(conflictOf(selection, "errorKeys")).toBe("applications");
});
