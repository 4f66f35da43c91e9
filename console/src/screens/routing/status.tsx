import { type Resource, ResourceService } from "@admin/resource_pb";
import { Alert } from "@mantine/core";
import type { ReactNode } from "react";
import { usePages, useRead } from "@/client/calls";
import { type JsonObject, parseObject, textAt } from "@/editor/json";
import { POLL } from "@/screens/cluster/health";
import { Section } from "@/ui/Page";
import { Details, Status, type Tone } from "@/ui/values";
import { hostsOf } from "./documents";

const STATES = {
  programmed: ["ok", "Programmed"],
  pending: ["pending", "Pending"],
  degraded: ["error", "Degraded"],
} satisfies Record<string, [Tone, string]>;

type Kind = "gateway" | "route";

/** A gateway or a route, with its status. */
interface Row {
  id: string;
  document: JsonObject;
  state: keyof typeof STATES;
  edges: number;
  problems: { reason?: string; message: string }[];
}

function rowOf({ id, document, status }: Resource): Row {
  return {
    id,
    document: parseObject(document),
    state: "pending",
    edges: 0,
    problems: [],
    ...JSON.parse(status || "{}"),
  };
}

export function useRows(kind: Kind) {
  return usePages(
    ResourceService.method.listResources,
    { kind, pageSize: 200 },
    (page) => page.resources.map(rowOf),
    POLL,
  );
}

export function useRow(kind: Kind, resource: string): Row | undefined {
  const { data } = useRead(ResourceService.method.getResource, { kind, resource }, POLL);
  return data && rowOf(data);
}

export function State({ state }: Pick<Row, "state">): ReactNode {
  const [tone, label] = STATES[state];
  return <Status tone={tone}>{label}</Status>;
}

export function StatusSection({ row, items }: { row: Row; items: [string, ReactNode][] }): ReactNode {
  return (
    <Section title="Status">
      <Details
        items={[
          ["State", <State key="state" state={row.state} />],
          ["Tag", textAt(row.document, "tag")],
          ["Edges", String(row.edges)],
          ["Hosts", hostsOf(row.document).join(", ")],
          ...items,
        ]}
      />
      {row.problems.map(({ reason = "Pending", message }) => (
        <Alert key={message} color={row.state === "degraded" ? "red" : "yellow"} title={reason}>
          {message}
        </Alert>
      ))}
    </Section>
  );
}
