import type { ReactNode } from "react";
import { TimeChart } from "./charts/TimeChart";
import { COLOURS } from "./groups";
import { formatMetric, kafkaRecords, kafkaRequests, type Metric } from "./metrics";
import { Panel, Tile } from "./Panel";
import type { AnalyticsQuery, View } from "./view";

type Part = [metric: Metric, colour: string];

interface Breakdown {
  title: string;
  /** They add up to the total. */
  parts: Part[];
}

function requests(title: string, kind: "produce" | "fetch"): Breakdown {
  const { succeeded, rejected, clientErrors, abandoned, failed } = kafkaRequests(kind);
  return {
    title,
    parts: [
      [succeeded, COLOURS.teal],
      [rejected, COLOURS.orange],
      [clientErrors, COLOURS.violet],
      [abandoned, COLOURS.grey],
      [failed, COLOURS.red],
    ],
  };
}

const BREAKDOWNS: Breakdown[] = [
  requests("Produce requests", "produce"),
  requests("Fetch requests", "fetch"),
  {
    title: "Inspected records",
    parts: [
      [kafkaRecords("Passed", "passed"), COLOURS.teal],
      [kafkaRecords("Changed", "changed"), COLOURS.blue],
      [kafkaRecords("Filtered", "filtered"), COLOURS.grey],
      [kafkaRecords("Rejected", "rejected"), COLOURS.orange],
      [kafkaRecords("Unreadable", "unreadable"), COLOURS.red],
    ],
  },
];

const sumOf = ({ title, parts }: Breakdown): Metric => ({
  label: title,
  unit: "count",
  of: (all) => parts.reduce((sum, [metric]) => sum + (metric.of(all) ?? 0), 0),
});

/** The panels about the requests and records of Kafka APIs. `query` is the total with its series. */
export function KafkaTraffic({ view, query }: { view: View; query: AnalyticsQuery }): ReactNode {
  const total = query.data?.total;
  if (!total?.kafka) return null;
  const shown = BREAKDOWNS.filter((one) => sumOf(one).of(total));
  const present = ({ parts }: Breakdown) => parts.filter(([metric]) => metric.of(total));
  const note = (one: Breakdown) =>
    present(one)
      .map(([metric]) => `${metric.label} ${formatMetric(metric, total)}`)
      .join(", ");
  const shared = { query, width: 12 / shown.length };
  return (
    <>
      {shown.map((one) => (
        <Tile key={one.title} {...shared} view={view} title={one.title} metric={sumOf(one)} note={() => note(one)} />
      ))}
      {shown.map((one) => (
        <Panel key={one.title} {...shared} title={`${one.title} by outcome`}>
          {(data) => (
            <TimeChart
              label={one.title}
              view={view}
              data={data}
              unit="count"
              lines={present(one).map(([metric, colour]) => ({
                label: metric.label,
                metric,
                colour,
                buckets: data.buckets,
              }))}
              isStacked
            />
          )}
        </Panel>
      ))}
    </>
  );
}
