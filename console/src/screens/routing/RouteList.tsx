import type { ReactNode } from "react";
import { usePaths } from "@/ui/paths";
import { NONE } from "@/ui/values";
import { ListPage } from "../admin/ListPage";
import { apisOf, gatewaysOf, hostsOf } from "./documents";
import { State, useRows } from "./status";

export function Component(): ReactNode {
  const path = usePaths();
  return (
    <ListPage
      title="Routes"
      description="Routes send the requests of a gateway to backends. They come from the Kubernetes Gateway API, or from manifests."
      noun="route"
      query={useRows("route")}
      rowKey={({ id }) => id}
      searched={({ id, state, document }) => [
        id,
        state,
        ...hostsOf(document),
        ...gatewaysOf(document),
        ...apisOf(document),
      ]}
      columns={[
        { title: "Name", cell: ({ id }) => id, to: ({ id }) => path("routes", id) },
        { title: "State", cell: ({ state }) => <State state={state} /> },
        { title: "Hosts", cell: ({ document }) => hostsOf(document).join(", ") || NONE },
        { title: "Gateways", cell: ({ document }) => gatewaysOf(document).join(", ") },
        { title: "APIs", cell: ({ document }) => apisOf(document).join(", ") || NONE },
        { title: "Problem", cell: ({ problems }) => problems[0]?.message ?? NONE },
      ]}
    />
  );
}
