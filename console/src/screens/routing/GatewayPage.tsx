import type { ReactNode } from "react";
import { useParams } from "react-router";
import { portsOf } from "./documents";
import { RoutingPage } from "./RoutingPage";
import { StatusSection, useRow } from "./status";

export function Component(): ReactNode {
  const { id = "" } = useParams();
  const row = useRow("gateway", id);
  // The requests of a rule that names an API count for that API.
  const traffic = { label: "Traffic without an API", query: new URLSearchParams({ api: `gateway:${id}` }).toString() };
  return (
    <RoutingPage kind="gateway" id={id} document={row?.document} traffic={traffic}>
      {row && <StatusSection row={row} items={[["Ports", portsOf(row.document).join(", ")]]} />}
    </RoutingPage>
  );
}
