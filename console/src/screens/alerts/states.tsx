import { AlertService, AlertState, type AlertStatus } from "@admin/alert_pb";
import { Badge, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { usePages } from "@/client/calls";
import { sentence } from "@/screens/cluster/format";
import { POLL } from "@/screens/cluster/health";
import { Status, Time, type Tone } from "@/ui/values";

/** The most urgent is first. */
const STATES = new Map<AlertState, [Tone, string]>([
  [AlertState.FIRING, ["error", "Firing"]],
  [AlertState.PENDING, ["pending", "Pending"]],
  [AlertState.UNKNOWN, ["warning", "Unknown"]],
  [AlertState.OK, ["ok", "OK"]],
  [AlertState.DISABLED, ["off", "Disabled"]],
]);

const SEVERITY_COLOURS: Record<string, string> = { CRITICAL: "red", WARNING: "yellow" };

export function State({ state }: { state: AlertState }): ReactNode {
  const [tone, label] = STATES.get(state) ?? ["warning", "Unknown"];
  return <Status tone={tone}>{label}</Status>;
}

export function CurrentState({ status: { state, mutedUntilMs } }: { status: AlertStatus }): ReactNode {
  return (
    <>
      <State state={state} />
      {mutedUntilMs > 0n && (
        <Text size="xs" c="dimmed">
          Muted until <Time ms={mutedUntilMs} />
        </Text>
      )}
    </>
  );
}

export function Severity({ severity }: { severity: string }): ReactNode {
  return <Badge color={SEVERITY_COLOURS[severity] ?? "gray"}>{sentence(severity)}</Badge>;
}

export function byUrgency(a: AlertStatus, b: AlertStatus): number {
  const order = [...STATES.keys()];
  return order.indexOf(a.state) - order.indexOf(b.state) || a.name.localeCompare(b.name);
}

/** Reads the alerts of an API, or all. */
export function useAlerts(api = "") {
  return usePages(AlertService.method.listAlerts, { api, pageSize: 500 }, (page) => page.alerts, POLL);
}
