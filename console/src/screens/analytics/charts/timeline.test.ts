import { QueryAnalyticsResponseSchema } from "@admin/analytics_pb";
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { METRICS } from "../metrics";
import { bucketsOf, stack, valuesOf } from "./timeline";

const data = create(QueryAnalyticsResponseSchema, {
  fromMs: 130n,
  toMs: 350n,
  intervalMs: 100n,
  buckets: [{ timeMs: 100n, statistics: { requests: 7n } }, { timeMs: 200n }, { timeMs: 300n, statistics: {} }],
  deployments: [{ timeMs: 200n }],
});

test("buckets are cut to the range, and have their deployments", () => {
  expect(bucketsOf(data).map(({ from, to, isGap, deployments }) => [from, to, isGap, deployments.length])).toEqual([
    [130, 200, false, 0],
    [200, 300, true, 1],
    [300, 350, false, 0],
  ]);
});

test("a gap has no value, also in a stack, and an idle bucket has zero", () => {
  const line = { label: "", colour: "", metric: METRICS.REQUESTS, buckets: data.buckets };
  const values = valuesOf(line, bucketsOf(data), 100);
  expect(stack([values, values])).toEqual([
    [7, null, 0],
    [14, null, 0],
  ]);
});
