/** The values that can be drawn from statistics, and how they are written. */

import { QueryAnalyticsRequest_Order as Order, type Statistics } from "@admin/analytics_pb";
import { formatBytes } from "@/screens/cluster/format";
import { NONE } from "@/ui/values";
import type { Parameters } from "./selection";

export type Unit = "count" | "bytes" | "ms" | "percent" | "cost";

export interface Metric {
  label: string;
  unit: Unit;
  /** Returns nothing where it is undefined, such as the latency of no requests. */
  of(statistics: Statistics): number | undefined;
  /** The nearest order in which the server returns groups. */
  order?: Order;
  /** Narrows the logs behind a value. */
  logs?: Parameters;
  /** Returns whether the true value may be higher. */
  isLowerBound?(statistics: Statistics): boolean;
}

const FAILED = { order: Order.ERRORS, logs: { failed: "true" } };

type Count = "requests" | "errors" | "requestBytes" | "responseBytes" | "messagesPublished" | "messagesDelivered";

const sum = (label: string, unit: Unit, field: Count): Metric => ({ label, unit, of: (all) => Number(all[field]) });
const messages = { order: Order.MESSAGES, logs: { type: "message" } };
const latency = (label: string, field: "meanMs" | "p50Ms" | "p90Ms" | "p95Ms" | "p99Ms"): Metric => ({
  label,
  unit: "ms",
  of: (all) => all.latency?.[field],
  order: Order.MEAN_LATENCY,
});

const errorRate = ({ requests, errors }: Statistics) =>
  requests > 0 ? Math.min(100, (100 * Number(errors)) / Number(requests)) : undefined;

/** By their names in a `Dashboard`. */
export const METRICS = {
  REQUESTS: sum("Requests", "count", "requests"),
  ERRORS: { ...sum("Errors", "count", "errors"), ...FAILED },
  ERROR_RATE: { label: "Error rate", unit: "percent", of: errorRate, ...FAILED },
  LATENCY_MEAN: latency("Mean latency", "meanMs"),
  LATENCY_P50: latency("Latency p50", "p50Ms"),
  LATENCY_P90: latency("Latency p90", "p90Ms"),
  LATENCY_P95: latency("Latency p95", "p95Ms"),
  LATENCY_P99: latency("Latency p99", "p99Ms"),
  REQUEST_BYTES: { ...sum("Bytes received", "bytes", "requestBytes"), order: Order.BYTES },
  RESPONSE_BYTES: { ...sum("Bytes sent", "bytes", "responseBytes"), order: Order.BYTES },
  MESSAGES_PUBLISHED: { ...sum("Messages published", "count", "messagesPublished"), ...messages },
  MESSAGES_DELIVERED: { ...sum("Messages delivered", "count", "messagesDelivered"), ...messages },
} satisfies Record<string, Metric>;

const usage = (label: string, unit: Unit, field: "inputTokens" | "outputTokens" | "cost"): Metric => ({
  label,
  unit,
  of: ({ llmUsage }) => (llmUsage?.[field] === undefined ? undefined : Number(llmUsage[field])),
  isLowerBound: ({ llmUsage }) => Boolean(llmUsage?.unmeteredCalls),
});

export const LLM_METRICS = {
  INPUT_TOKENS: usage("Input tokens", "count", "inputTokens"),
  OUTPUT_TOKENS: usage("Output tokens", "count", "outputTokens"),
  COST: usage("Cost", "cost", "cost"),
  FIRST_TOKEN: { label: "Time to first token", unit: "ms", of: (all) => all.llmUsage?.meanFirstTokenMs },
} satisfies Record<string, Metric>;

type Kafka = NonNullable<Statistics["kafka"]>;

const kafka = (label: string, count: (counts: Kafka) => bigint | undefined): Metric => ({
  label,
  unit: "count",
  of: (all) => Number((all.kafka && count(all.kafka)) ?? 0),
});

export const KAFKA_REQUESTS = kafka(
  "Produce and fetch",
  (all) => (all.produce?.requests ?? 0n) + (all.fetch?.requests ?? 0n),
);

/** Returns the outcomes of one kind of Kafka request. */
export function kafkaRequests(
  kind: "produce" | "fetch",
): Record<"succeeded" | "rejected" | "clientErrors" | "abandoned" | "failed", Metric> {
  return {
    succeeded: kafka(
      "Succeeded",
      ({ [kind]: own }) => own && own.requests - own.rejected - own.clientErrors - own.abandoned - own.errors,
    ),
    rejected: kafka("Rejected", (all) => all[kind]?.rejected),
    clientErrors: kafka("Client errors", (all) => all[kind]?.clientErrors),
    abandoned: kafka("Abandoned", (all) => all[kind]?.abandoned),
    failed: kafka("Failed", (all) => all[kind]?.errors),
  };
}

export function kafkaRecords(
  label: string,
  outcome: "passed" | "changed" | "filtered" | "rejected" | "unreadable",
): Metric {
  return kafka(label, ({ records }) => records?.[outcome]);
}

/** Of health checks. */
export const AVAILABILITY: Metric = {
  label: "Availability",
  unit: "percent",
  of: (all) => (all.requests > 0 ? 100 - (errorRate(all) ?? 0) : undefined),
};

/** Returns whether the values of groups add up to that of their total. */
export function isSum({ unit }: Metric): boolean {
  return unit === "count" || unit === "bytes" || unit === "cost";
}

const THREE_DIGITS = new Intl.NumberFormat(undefined, { maximumSignificantDigits: 3 });
const TWO_DECIMALS = new Intl.NumberFormat(undefined, { minimumFractionDigits: 2, maximumFractionDigits: 2 });
const COMPACT = new Intl.NumberFormat(undefined, { notation: "compact", maximumSignificantDigits: 3 });

export function formatValue(unit: Unit, value: number | undefined): string {
  if (value === undefined) return NONE;
  switch (unit) {
    case "count":
      return value.toLocaleString();
    case "bytes":
      return formatBytes(value);
    case "cost":
      // A call often costs a fraction of a cent.
      return (value < 0.1 ? THREE_DIGITS : TWO_DECIMALS).format(value);
    case "ms":
      return value < 999.5 ? `${THREE_DIGITS.format(value)} ms` : `${THREE_DIGITS.format(value / 1000)} s`;
    case "percent":
      // Rounding must not hide the only failure, or the only success.
      if (value > 0 && value < 0.01) return `< ${(0.01).toLocaleString()} %`;
      if (value > 99.99 && value < 100) return `> ${(99.99).toLocaleString()} %`;
      return `${value.toLocaleString(undefined, { maximumFractionDigits: value < 1 || value > 99 ? 2 : 1 })} %`;
  }
}

/** Writes a value for an axis. */
export function formatShort(unit: Unit, value: number): string {
  return unit === "count" ? COMPACT.format(value) : formatValue(unit, value).replace(".0 ", " ");
}

/** `isPartial` says that the data of a node is missing. */
export function formatMetric(metric: Metric, statistics: Statistics | undefined, isPartial = false): string {
  const text = formatValue(metric.unit, statistics && metric.of(statistics));
  const isLowerBound = (isPartial && isSum(metric)) || (statistics && metric.isLowerBound?.(statistics));
  return isLowerBound && text !== NONE ? `≥ ${text}` : text;
}
