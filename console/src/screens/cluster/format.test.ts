import { expect, test } from "vitest";
import { formatBytes, formatDuration, sentence } from "./format";

test("a duration has its largest unit, and is never negative", () => {
  expect([-5, 59_999, 60_000, 7_199_999n, 86_400_000].map(formatDuration)).toEqual([
    "0 s",
    "59 s",
    "1 min",
    "1 h",
    "1 d",
  ]);
});

test("sizes have binary units", () => {
  expect([0, 1023, 1536n, 2 ** 50].map(formatBytes)).toEqual(["0 B", "1023 B", "1.5 KiB", "1024.0 TiB"]);
});

test("constants become sentences", () => {
  expect(["API_DEPLOYED", "APIKEY_REVOKED", "user-group"].map(sentence)).toEqual([
    "API deployed",
    "API key revoked",
    "User group",
  ]);
});
