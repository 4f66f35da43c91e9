/** Turns the buckets of a result into what a chart draws. */

import type { DeploymentMarker, QueryAnalyticsResponse, StatisticsBucket } from "@admin/analytics_pb";
import type { Metric } from "../metrics";
import type { Interval, Parameters } from "../selection";

export interface Bucket extends Interval {
  /** No edge has reported for it. */
  isGap: boolean;
  deployments: DeploymentMarker[];
}

export interface Line {
  label: string;
  colour: string;
  metric: Metric;
  buckets: StatisticsBucket[];
  /** Narrows the logs behind it. */
  parameters?: Parameters;
}

/** The first and the last are cut to the range. */
export function bucketsOf(data: QueryAnalyticsResponse): Bucket[] {
  const source = data.buckets.length > 0 ? data.buckets : (data.groups[0]?.buckets ?? []);
  return source.map(({ timeMs, statistics }) => ({
    from: Math.max(Number(timeMs), Number(data.fromMs)),
    to: Math.min(Number(timeMs + data.intervalMs), Number(data.toMs)),
    isGap: !statistics,
    deployments: data.deployments.filter((one) => one.timeMs >= timeMs && one.timeMs < timeMs + data.intervalMs),
  }));
}

/** Returns the value of a line in each bucket; `null` where it has none. The line may be of another query. */
export function valuesOf(line: Line, buckets: Bucket[], intervalMs: number): (number | null)[] {
  const byTime = new Map(line.buckets.map(({ timeMs, statistics }) => [Number(timeMs), statistics]));
  return buckets.map(({ from }) => {
    const statistics = byTime.get(from - (from % intervalMs));
    return (statistics && line.metric.of(statistics)) ?? null;
  });
}

/** Returns the top of each value when the lines are stacked in their order. */
export function stack(lines: (number | null)[][]): (number | null)[][] {
  const totals: number[] = [];
  return lines.map((values) =>
    values.map((value, index) => {
      totals[index] = (totals[index] ?? 0) + (value ?? 0);
      return value === null ? null : totals[index];
    }),
  );
}
