import type { QueryAnalyticsResponse } from "@admin/analytics_pb";
import type { ReactNode } from "react";
import { PieChart } from "@/screens/analytics/charts/PieChart";
import { TimeChart } from "@/screens/analytics/charts/TimeChart";
import { GroupTable } from "@/screens/analytics/GroupTable";
import { COLOURS, useGroups } from "@/screens/analytics/groups";
import { Panel, Tile } from "@/screens/analytics/Panel";
import { useAnalytics, useView, type View, withSelection } from "@/screens/analytics/view";
import { Empty } from "@/ui/Empty";
import { usePaths } from "@/ui/paths";
import { requestOf, type Widget } from "./widgets";

/** The filters of a custom dashboard are stored, so its URL has only the range. */
export function useDashboardView(): View {
  return useView({ lists: [], logs: usePaths()("logs") });
}

interface Props {
  view: View;
  widget: Widget;
  actions?: ReactNode;
}

export function WidgetPanel({ widget, actions, ...props }: Props): ReactNode {
  const { title, width, type, metric, grouping } = widget;
  const view = withSelection(props.view, widget.selection);
  const query = useAnalytics(view, requestOf(widget));
  const groups = useGroups(view, grouping, query.data?.groups);
  const panel = { title, width, actions, query };
  if (type === "NUMBER")
    return <Tile {...panel} view={view} metric={metric} note={() => (title === metric.label ? "" : metric.label)} />;
  const content = (data: QueryAnalyticsResponse) => {
    const empty = <Empty title="None in this range" />;
    if (type === "LINE") {
      const lines = grouping
        ? groups.map((group) => ({ ...group, label: group.name, metric }))
        : [{ label: metric.label, colour: COLOURS.blue, metric, buckets: data.buckets }];
      return lines.length > 0 ? (
        <TimeChart label={title} view={view} data={data} unit={metric.unit} lines={lines} />
      ) : (
        empty
      );
    }
    if (!grouping) return <Empty title="Choose what to group by" />;
    const shared = { view, data, grouping, empty };
    return type === "PIE" ? <PieChart {...shared} metric={metric} /> : <GroupTable {...shared} metrics={[metric]} />;
  };
  return <Panel {...panel}>{content}</Panel>;
}
