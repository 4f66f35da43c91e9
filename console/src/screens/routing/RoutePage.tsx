import { Anchor, Group } from "@mantine/core";
import type { ReactNode } from "react";
import { Link, useParams } from "react-router";
import { textAt } from "@/editor/json";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { NONE } from "@/ui/values";
import { gatewaysOf, rulesOf, trafficQuery } from "./documents";
import { RoutingPage } from "./RoutingPage";
import { StatusSection, useRow } from "./status";

const lines = (texts: string[]) => <span style={{ whiteSpace: "pre-line" }}>{texts.join("\n") || NONE}</span>;

export function Component(): ReactNode {
  const [{ id = "" }, path] = [useParams(), usePaths()];
  const row = useRow("route", id);
  const document = row?.document ?? {};
  const rules = rulesOf(document);
  const link = (area: string, name: string) => (
    <Anchor key={name} component={Link} size="sm" to={path(area, name)}>
      {name}
    </Anchor>
  );
  const gateways = <Group gap="xs">{gatewaysOf(document).map((name) => link("gateways", name))}</Group>;
  return (
    <RoutingPage
      kind="route"
      id={id}
      document={document}
      traffic={{ label: "Analytics", query: trafficQuery(id, rules) }}
    >
      {row && (
        <>
          <StatusSection
            row={row}
            items={[
              ["Namespace", textAt(document, "namespace")],
              ["Gateways", gateways],
            ]}
          />
          <Section title="Rules">
            <DataTable
              label="Rules"
              rows={rules}
              rowKey={({ index }) => String(index)}
              empty={<Empty title="This route has no rules" />}
              columns={[
                { title: "Rule", cell: ({ name }) => name },
                { title: "Matches", cell: ({ matches }) => lines(matches) },
                { title: "API", cell: ({ api }) => (api ? link("apis", api) : NONE) },
                { title: "Backends", cell: ({ backends }) => lines(backends) },
              ]}
            />
          </Section>
        </>
      )}
    </RoutingPage>
  );
}
