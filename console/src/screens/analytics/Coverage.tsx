import { Alert } from "@mantine/core";
import { IconAlertTriangle, IconInfoCircle } from "@tabler/icons-react";
import type { ReactNode } from "react";
import type { Losses } from "@/gen/tidegate/analytics/v1/records_pb";
import { counted } from "@/screens/cluster/format";
import { Time } from "@/ui/values";

export function missingText(nodes: bigint[]): string {
  return `${nodes.length === 1 ? "Node" : "Nodes"} ${nodes.join(", ")} did not respond or left the cluster`;
}

/** What a response says about its completeness. */
export interface Gaps {
  missingNodes: bigint[];
  silentEdges: string[];
  completeFromMs: bigint;
}

interface Props {
  of?: Partial<Gaps> & { losses?: Losses };
  /** Whether it is about log records instead of counts. */
  isLogSearch?: boolean;
}

/** States what the results lack; nothing if they are complete. */
export function Coverage({ of = {}, isLogSearch }: Props): ReactNode {
  const { missingNodes = [], silentEdges = [], completeFromMs, losses } = of;
  const sentences = (all: [bigint | undefined, string, string][]) =>
    all.flatMap(([count, noun, rest]) => (count ? `${counted(count, noun)} ${rest}.` : []));
  const uncounted = sentences([[isLogSearch ? 0n : losses?.requests, "request", "could not be counted"]]);
  const unlogged = sentences([
    [losses?.sampledRecords, "record", "left out by sampling"],
    [losses?.records, "record", "dropped for lack of space"],
    [losses?.contents, "record", "stored without headers and payloads"],
  ]);
  return (
    <>
      {missingNodes.length > 0 && (
        <Alert color="yellow" icon={<IconAlertTriangle />} title={missingText(missingNodes)} py="xs">
          {isLogSearch ? "The records" : "The counts"} that {missingNodes.length === 1 ? "it stores" : "they store"} are
          missing here.
        </Alert>
      )}
      {silentEdges.length > 0 && (
        <Alert
          color="yellow"
          icon={<IconAlertTriangle />}
          title={`No report from ${counted(silentEdges.length, "edge")}`}
          py="xs"
        >
          The latest traffic of {silentEdges.join(", ")} is missing here.
        </Alert>
      )}
      {Boolean(completeFromMs) && (
        <Alert color="yellow" icon={<IconAlertTriangle />} title="A part of this range is deleted" py="xs">
          {isLogSearch ? "The records" : "The counts"} are complete only from <Time ms={completeFromMs} />.
        </Alert>
      )}
      {uncounted.length > 0 && (
        <Alert color="yellow" icon={<IconAlertTriangle />} title="The counts may be too low" py="xs">
          In this environment and range, {uncounted}
        </Alert>
      )}
      {unlogged.length > 0 && (
        <Alert color="gray" role="status" icon={<IconInfoCircle />} py="xs">
          The logs of this environment and range are incomplete: {unlogged.join(" ")}
          {!isLogSearch && " This does not affect the counts."}
        </Alert>
      )}
    </>
  );
}
