import { StatisticsSchema } from "@admin/analytics_pb";
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { AVAILABILITY, formatMetric, kafkaRequests, LLM_METRICS, METRICS } from "./metrics";

test("what is unknown or undefined is not written as zero", () => {
  const idle = create(StatisticsSchema);
  expect(formatMetric(METRICS.REQUESTS, idle)).toBe("0");
  expect(formatMetric(METRICS.REQUESTS, undefined)).toBe("–");
  for (const metric of [METRICS.ERROR_RATE, METRICS.LATENCY_P95, AVAILABILITY])
    expect(formatMetric(metric, idle)).toBe("–");
});

test("unreported usage is unknown or a lower bound, and a small cost is not rounded away", () => {
  const texts = (llmUsage: object) =>
    Object.values(LLM_METRICS).map((metric) => formatMetric(metric, create(StatisticsSchema, { llmUsage })));
  expect(texts({ unmeteredCalls: 1n })).toEqual(["–", "–", "–", "–"]);
  expect(texts({ inputTokens: 8n, outputTokens: 0n, cost: 0.000012 })).toEqual(["8", "0", "0.000012", "–"]);
  expect(texts({ cost: 12.5, meanFirstTokenMs: 9, unmeteredCalls: 1n })).toEqual(["–", "–", "≥ 12.50", "9 ms"]);
});

test("one failure in a million is not rounded away", () => {
  const statistics = create(StatisticsSchema, { requests: 1_000_000n, errors: 1n });
  expect(formatMetric(METRICS.ERROR_RATE, statistics)).toMatch(/^< 0.01 %$/);
  expect(formatMetric(AVAILABILITY, statistics)).toMatch(/^> 99.99 %$/);
});

test("the outcomes of Kafka requests add up to their number", () => {
  const produce = { requests: 15n, rejected: 4n, clientErrors: 3n, abandoned: 2n, errors: 1n };
  const statistics = create(StatisticsSchema, { kafka: { produce } });
  expect(Object.values(kafkaRequests("produce")).map((metric) => metric.of(statistics))).toEqual([5, 4, 3, 2, 1]);
  expect(kafkaRequests("fetch").succeeded.of(statistics)).toBe(0);
});
