import { Paper } from "@mantine/core";
import type { ReactNode } from "react";
import { useLocation, useParams } from "react-router";
import { useRights } from "@/client/permissions";
import { textAt } from "@/editor/json";
import { ManagedBy } from "@/screens/admin/manifests/ManagedBy";
import { type StoredResource, useStored } from "@/screens/admin/manifests/useStored";
import { Coverage } from "@/screens/analytics/Coverage";
import { RangeControls } from "@/screens/analytics/controls";
import { Panels } from "@/screens/analytics/Panel";
import { useAnalytics, type View, withSelection } from "@/screens/analytics/view";
import { ActionButton } from "@/ui/ActionButton";
import { Empty } from "@/ui/Empty";
import { Page } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { Status } from "@/ui/values";
import { useDashboardView, WidgetPanel } from "./WidgetPanel";
import { readWidgets, requestOf, type Widget } from "./widgets";

export function Component(): ReactNode {
  const { id = "" } = useParams();
  return (
    <QueryState query={useStored("dashboard", id)}>
      {(stored) => <Dashboard key={stored.id} stored={stored} />}
    </QueryState>
  );
}

function Dashboard({ stored: { id, name, document } }: { stored: StoredResource }): ReactNode {
  const [path, view, rights, { search }] = [usePaths(), useDashboardView(), useRights("environment"), useLocation()];
  const widgets = readWidgets(document);
  return (
    <Page
      title={name}
      parents={[["Dashboards", path("dashboards")]]}
      description={textAt(document, "description")}
      badges={
        <>
          <ManagedBy document={document} />
          {rights.isLoaded && !rights.isAdmin && <Status tone="off">Only the traffic that you may see</Status>}
        </>
      }
      actions={
        <>
          <RangeControls view={view} />
          <ActionButton
            variant="default"
            denied={rights.denied("DASHBOARD", "U")}
            to={path("dashboards", id, "edit") + search}
          >
            Edit
          </ActionButton>
        </>
      }
    >
      {widgets[0] ? (
        <Losses view={view} widget={widgets[0]} />
      ) : (
        <Paper withBorder>
          <Empty title="No widgets yet" description="Edit the dashboard to add some." />
        </Paper>
      )}
      <Panels>
        {widgets.map((widget, index) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: a widget has no ID.
          <WidgetPanel key={index} view={view} widget={widget} />
        ))}
      </Panels>
    </Page>
  );
}

/** Every result has the losses of the whole environment, so this shares the query of one widget. */
function Losses({ view, widget }: { view: View; widget: Widget }): ReactNode {
  const { data } = useAnalytics(withSelection(view, widget.selection), requestOf(widget));
  return <Coverage of={data} />;
}
