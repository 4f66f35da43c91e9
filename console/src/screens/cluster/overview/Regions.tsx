import type { Edge } from "@admin/edge_pb";
import { Group } from "@mantine/core";
import type { ReactNode } from "react";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { type Query, QueryState } from "@/ui/QueryState";
import { Status } from "@/ui/values";
import { CONDITION_NAMES, CONDITIONS, conditionOf, regionOf } from "../health";

export function Regions({ query }: { query: Query<Edge[]> }): ReactNode {
  const path = usePaths();
  return (
    <Section title="Edges by region">
      <QueryState query={query}>
        {(all) => (
          <DataTable
            label="Edges by region"
            rows={[...Map.groupBy(all, regionOf)].sort(([a], [b]) => a.localeCompare(b))}
            rowKey={([region]) => region}
            columns={[
              {
                title: "Region",
                cell: ([region]) => region,
                to: ([region]) => `${path("edges")}?${new URLSearchParams({ region })}`,
              },
              { title: "Edges", cell: ([, edges]) => edges.length.toLocaleString(), align: "right" },
              { title: "State", cell: ([, edges]) => <Conditions edges={edges} />, width: "55%" },
            ]}
            empty={<Empty title="No edges" description="An edge joins this environment with a join token." />}
          />
        )}
      </QueryState>
    </Section>
  );
}

function Conditions({ edges }: { edges: Edge[] }): ReactNode {
  const groups = Map.groupBy(edges, conditionOf);
  return (
    <Group gap={4}>
      {CONDITION_NAMES.filter((name) => groups.has(name)).map((name) => (
        <Status key={name} tone={CONDITIONS[name][0]}>
          {CONDITIONS[name][1]}: {groups.get(name)?.length.toLocaleString()}
        </Status>
      ))}
    </Group>
  );
}
