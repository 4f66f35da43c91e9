import { ResourceService } from "@admin/resource_pb";
import type { ReactNode } from "react";
import { usePages } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { TextField } from "@/editor/fields";
import { listAt, parseObject, textAt } from "@/editor/json";
import { ListPage } from "@/screens/admin/ListPage";
import { CreateDialog } from "@/screens/admin/manifests/CreateDialog";
import { usePaths } from "@/ui/paths";
import { NONE, Time } from "@/ui/values";

const TEMPLATE = {
  widgets: [
    { type: "NUMBER", metric: "REQUESTS", width: 4 },
    { type: "NUMBER", metric: "ERROR_RATE", width: 4 },
    { type: "NUMBER", metric: "LATENCY_P95", width: 4 },
    { type: "LINE", metric: "REQUESTS", width: 12 },
  ],
};

export function Component(): ReactNode {
  const path = usePaths();
  const query = usePages(ResourceService.method.listResources, { kind: "dashboard", pageSize: 500 }, (page) =>
    page.resources.map((resource) => ({ ...resource, spec: parseObject(resource.document) })),
  );
  return (
    <ListPage
      title="Dashboards"
      description="Your own lines, pies, tables and numbers. Each user sees them with the traffic that they may see."
      noun="dashboard"
      query={query}
      rowKey={({ id }) => id}
      searched={({ name, spec }) => [name, textAt(spec, "description")]}
      columns={[
        { title: "Name", cell: ({ name }) => name, to: ({ id }) => path("dashboards", id) },
        { title: "Description", cell: ({ spec }) => textAt(spec, "description") || NONE },
        { title: "Widgets", cell: ({ spec }) => listAt(spec, "widgets").length, align: "right" },
        { title: "Changed", cell: ({ updatedMs }) => <Time ms={updatedMs} />, align: "right" },
      ]}
      denied={useRights("environment").denied("DASHBOARD", "C")}
      dialog={(onClose) => (
        <CreateDialog kind="Dashboard" area="dashboards" template={TEMPLATE} onClose={onClose}>
          <TextField
            path={["description"]}
            label="Description"
            description="It starts with four widgets, which you can then edit."
          />
        </CreateDialog>
      )}
    />
  );
}
