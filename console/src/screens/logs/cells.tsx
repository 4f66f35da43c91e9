/** Shows the fields of a log record. */

import { Badge, Group } from "@mantine/core";
import type { ReactNode } from "react";
import { type LogRecord, LogType } from "@/gen/tidegate/analytics/v1/records_pb";
import { formatValue } from "@/screens/analytics/metrics";
import { TIMES } from "@/screens/analytics/times";
import { sentence } from "@/screens/cluster/format";
import { NONE, Status, type Tone } from "@/ui/values";

const STATUS_COLOURS = ["gray", "gray", "green", "blue", "yellow", "red"];
const STATES: Record<string, Tone> = { up: "ok", down: "error" };
const CONNECTIONS: Record<string, string> = { "native-kafka": "Kafka connection", "tcp-proxy": "TCP connection" };

export function ExactTime({ ms }: { ms: bigint }): ReactNode {
  const date = new Date(Number(ms));
  return (
    <time dateTime={date.toISOString()} title={date.toISOString()} style={{ whiteSpace: "nowrap" }}>
      {TIMES.exact.format(date)}
    </time>
  );
}

export function Outcome({ record: { status, failed, type } }: { record: LogRecord }): ReactNode {
  if (status) return <Badge color={STATUS_COLOURS[Math.floor(status / 100)] ?? "red"}>{status}</Badge>;
  if (failed) return <Badge color="red">Failed</Badge>;
  return type === LogType.MESSAGE ? NONE : <Badge color="green">OK</Badge>;
}

export function HealthChange({ record: { attributes } }: { record: LogRecord }): ReactNode {
  const [before, state = ""] = [attributes["previous-state"], attributes.state];
  return (
    <Group gap={6}>
      {before && `${sentence(before)} →`}
      <Status tone={STATES[state.toLowerCase()] ?? "warning"}>{sentence(state) || "Unknown"}</Status>
    </Group>
  );
}

/** Returns what happened, in a few words. */
export function summaryOf({ type, method, path, entrypoint, endpoint }: LogRecord): string {
  if (type === LogType.HEALTH) return `Health check of ${endpoint}`;
  if (type === LogType.WEBHOOK) return `Webhook call ${endpoint}`.trim();
  if (type === LogType.MESSAGE) return `Message ${path}`.trim();
  return `${method} ${path}`.trim() || (CONNECTIONS[entrypoint] ?? "Connection");
}

/** 0 is no measurement. */
export function formatMicros(us: bigint): string {
  return formatValue("ms", us > 0 ? Number(us) / 1000 : undefined);
}
