import type { ReactNode } from "react";
import { usePaths } from "@/ui/paths";
import { NONE } from "@/ui/values";
import { ListPage } from "../admin/ListPage";
import { hostsOf, portsOf } from "./documents";
import { State, useRows } from "./status";

export function Component(): ReactNode {
  const path = usePaths();
  return (
    <ListPage
      title="Gateways"
      description="Gateways open ports on the edges of one tag. They come from the Kubernetes Gateway API, or from manifests."
      noun="gateway"
      query={useRows("gateway")}
      rowKey={({ id }) => id}
      searched={({ id, state, document }) => [id, state, ...hostsOf(document), ...portsOf(document)]}
      columns={[
        { title: "Name", cell: ({ id }) => id, to: ({ id }) => path("gateways", id) },
        { title: "State", cell: ({ state }) => <State state={state} /> },
        { title: "Hosts", cell: ({ document }) => hostsOf(document).join(", ") || NONE },
        { title: "Ports", cell: ({ document }) => portsOf(document).join(", ") || NONE },
        { title: "Edges", cell: ({ edges }) => edges },
        { title: "Problem", cell: ({ problems }) => problems[0]?.message ?? NONE },
      ]}
    />
  );
}
