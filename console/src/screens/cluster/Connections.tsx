import { type EdgeKafkaSessions, EdgeService } from "@admin/edge_pb";
import { Alert, Group, NativeSelect, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { useRead } from "@/client/calls";
import { useApi } from "@/screens/api/context";
import { DataTable, Pager, SearchInput } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { useUrlState } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { NONE } from "@/ui/values";
import { counted, formatBytes, formatDuration } from "./format";
import { POLL } from "./health";

const PAGE_SIZE = 50;

export function Component(): ReactNode {
  const query = useRead(EdgeService.method.listKafkaSessions, { api: useApi().api.id }, POLL);
  return (
    <Section title="Connections" description="The Kafka clients that are connected now, by edge.">
      <QueryState query={query}>{({ edges }) => <Sessions edges={edges} />}</QueryState>
    </Section>
  );
}

function twoLines(first: string, second: string): ReactNode {
  return (
    <div style={{ overflowWrap: "break-word", maxWidth: 220 }}>
      {first || NONE}
      <Text size="xs" c="dimmed">
        {second}
      </Text>
    </div>
  );
}

function Sessions({ edges }: { edges: EdgeKafkaSessions[] }): ReactNode {
  const [[{ q, edge, page: asked }, update], { plans }] = [useUrlState({ q: "", edge: "", page: "1" }), useApi().api];
  const chosen = edges.filter(({ edgeId }) => !edge || edgeId === edge);
  const rows = chosen
    .flatMap(({ edgeId, sessions }) => sessions?.sessions.map((session) => ({ ...session, edgeId })) ?? [])
    .filter((row) =>
      [row.principal, row.clientId, row.remote].some((text) => text.toLowerCase().includes(q.toLowerCase())),
    );
  const page = Math.max(1, Math.min(Number.parseInt(asked, 10) || 1, Math.ceil(rows.length / PAGE_SIZE)));
  const silent = chosen.filter(({ unanswered }) => unanswered);
  const omitted = chosen.reduce((sum, { sessions }) => sum + (sessions?.leftOut ?? 0), 0);
  return (
    <>
      <Group gap="xs">
        <SearchInput
          label="Search clients"
          value={q}
          onChange={(text) => update({ q: text, page: "1" }, { replace: true })}
        />
        <NativeSelect
          aria-label="Edge"
          data={[{ value: "", label: "All edges" }, ...edges.map(({ edgeId }) => edgeId)]}
          value={edge}
          onChange={(event) => update({ edge: event.currentTarget.value, page: "1" })}
        />
      </Group>
      {silent[0] && (
        <Alert color="yellow" title={`The connections of ${counted(silent.length, "edge")} are missing`}>
          {silent[0].edgeId}: {silent[0].unanswered}
        </Alert>
      )}
      <DataTable
        label="Connections"
        rows={rows.slice((page - 1) * PAGE_SIZE, page * PAGE_SIZE)}
        rowKey={({ edgeId, remote, sinceMs }) => [edgeId, remote, sinceMs].join("/")}
        columns={[
          {
            title: "Edge",
            cell: ({ edgeId, broker }) => twoLines(edgeId, broker === undefined ? "" : `Broker ${broker}`),
          },
          { title: "Client", cell: ({ clientId, software }) => twoLines(clientId, software) },
          { title: "Principal", cell: ({ principal, remote }) => twoLines(principal, remote) },
          {
            title: "Plan",
            cell: ({ planId, mechanism }) => twoLines(plans.find(({ id }) => id === planId)?.name ?? planId, mechanism),
          },
          { title: "Age", cell: ({ sinceMs }) => formatDuration(Date.now() - Number(sinceMs)), align: "right" },
          { title: "Sent", cell: ({ sent }) => formatBytes(sent), align: "right" },
          { title: "Received", cell: ({ received }) => formatBytes(received), align: "right" },
        ]}
        empty={
          <Empty
            title={q || edge ? "No connections match" : "No connections"}
            description="Clients appear here while they are connected to an edge that serves this API."
          />
        }
      />
      <Pager page={page} size={PAGE_SIZE} total={rows.length} onChange={(next) => update({ page: String(next) })} />
      {omitted > 0 && (
        <Text size="sm" c="dimmed">
          {omitted.toLocaleString()} newer connections are not listed.
        </Text>
      )}
    </>
  );
}
