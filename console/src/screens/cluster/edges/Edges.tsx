import type { Edge } from "@admin/edge_pb";
import { Group, NativeSelect, Paper, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { useRights } from "@/client/permissions";
import { ActionButton } from "@/ui/ActionButton";
import { DataTable, Pager, SearchInput } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Page } from "@/ui/Page";
import { usePaths, useUrlState } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { NONE, Tags } from "@/ui/values";
import { counted, formatDuration } from "../format";
import { CONDITION_NAMES, CONDITIONS, conditionOf, EdgeStatus, regionOf, useEdges } from "../health";

const PAGE_SIZE = 50;
const byName = new Intl.Collator(undefined, { numeric: true }).compare;
const rank = (edge: Edge) => CONDITION_NAMES.indexOf(conditionOf(edge));

export function Component(): ReactNode {
  const [query, path, { isAdmin }] = [useEdges(), usePaths(), useRights("organization")];
  return (
    <Page
      title="Edges"
      description="The gateways of this environment that were seen within a day, those with problems first."
      actions={
        <ActionButton denied={!isAdmin && "Needs an administrator"} to={`${path("tokens")}?new=edge`}>
          Add an edge
        </ActionButton>
      }
    >
      <Paper withBorder p="md">
        <QueryState query={query}>
          {(edges) =>
            edges.length > 0 ? (
              <EdgeList edges={edges} />
            ) : (
              <Empty title="No edges" description="Add an edge to get a join token, and start tidegate-edge with it." />
            )
          }
        </QueryState>
      </Paper>
    </Page>
  );
}

function EdgeList({ edges }: { edges: Edge[] }): ReactNode {
  const [{ q, region, state, page: asked }, update] = useUrlState({ q: "", region: "", state: "", page: "1" });
  const path = usePaths();
  const matching = edges
    .filter((edge) => (!region || regionOf(edge) === region) && (!state || conditionOf(edge) === state))
    .filter((edge) =>
      [edge.id, edge.version, ...edge.tags].some((text) => text.toLowerCase().includes(q.toLowerCase())),
    )
    .sort((a, b) => rank(a) - rank(b) || byName(a.region, b.region) || byName(a.id, b.id));
  const page = Math.max(1, Math.min(Number.parseInt(asked, 10) || 1, Math.ceil(matching.length / PAGE_SIZE)));
  const regions = [...new Set([...edges.map(regionOf), region])].filter(Boolean).sort(byName);
  const states = CONDITION_NAMES.map((value) => ({ value, label: CONDITIONS[value][1] }));
  return (
    <Stack gap="sm">
      <Group gap="xs">
        <SearchInput
          label="Search names, tags and versions"
          value={q}
          onChange={(text) => update({ q: text, page: "1" }, { replace: true })}
        />
        <NativeSelect
          aria-label="Region"
          data={[{ value: "", label: "All regions" }, ...regions]}
          value={region}
          onChange={(event) => update({ region: event.currentTarget.value, page: "1" })}
        />
        <NativeSelect
          aria-label="State"
          data={[{ value: "", label: "All states" }, ...states]}
          value={state}
          onChange={(event) => update({ state: event.currentTarget.value, page: "1" })}
        />
      </Group>
      <DataTable
        label="Edges"
        rows={matching.slice((page - 1) * PAGE_SIZE, page * PAGE_SIZE)}
        rowKey={({ id }) => id}
        columns={[
          { title: "Name", cell: ({ id }) => id, to: ({ id }) => path("edges", id) },
          { title: "State", cell: (edge) => <EdgeStatus edge={edge} /> },
          { title: "Region", cell: (edge) => edge.region || NONE },
          { title: "Tags", cell: ({ tags }) => <Tags tags={tags} /> },
          { title: "Revision", cell: ({ revision }) => String(revision), align: "right" },
          { title: "Lag", cell: ({ lag }) => String(lag), align: "right" },
          { title: "Version", cell: ({ version }) => version || NONE },
          { title: "Last seen", cell: lastSeen },
          {
            title: "Problems",
            cell: (edge) => (
              <Text size="sm" lineClamp={2} maw={280}>
                {problems(edge)}
              </Text>
            ),
          },
        ]}
        empty={<Empty title="No edges match" description="Change the search or the filters." />}
      />
      <Pager page={page} size={PAGE_SIZE} total={matching.length} onChange={(next) => update({ page: String(next) })} />
    </Stack>
  );
}

function lastSeen({ connected, lastSeenMs }: Edge): string {
  if (connected) return "Now";
  return lastSeenMs ? `${formatDuration(Date.now() - Number(lastSeenMs))} ago` : NONE;
}

function problems({ refusals, lastRefusal, alarms }: Edge): string {
  const raised = Object.keys(alarms).length;
  const rejections = refusals.length > 0 ? counted(refusals.length, "rejection") : lastRefusal;
  return [raised > 0 && counted(raised, "alarm"), rejections].filter(Boolean).join(", ") || NONE;
}
