/** Reads the widgets of a `Dashboard`. A draft may be invalid, so every field has a fallback. */

import { getIn, type Json, type JsonObject, listAt, textAt } from "@/editor/json";
import { GROUPINGS, type Grouping } from "@/screens/analytics/groups";
import { METRICS, type Metric } from "@/screens/analytics/metrics";
import { type Selection, selectionOf, TRAFFIC_LISTS } from "@/screens/analytics/selection";
import type { Request } from "@/screens/analytics/view";

export const WIDGETS_MAX = 24;
export const LIMIT_DEFAULT = 10;

/** `width` is the default, of 12 columns. */
export const TYPES = {
  LINE: { label: "Line", width: 6 },
  PIE: { label: "Pie", width: 6 },
  TABLE: { label: "Table", width: 6 },
  NUMBER: { label: "Number", width: 3 },
};

export interface Widget {
  title: string;
  type: keyof typeof TYPES;
  metric: Metric;
  grouping?: Grouping;
  limit: number;
  width: number;
  selection: Selection;
}

/** Returns the key that `text` names. Manifests may spell ERROR_RATE as error-rate. */
export function keyOf<T extends object>(options: T, text: string): keyof T | undefined {
  const key = text.toUpperCase().replaceAll("-", "_");
  return Object.hasOwn(options, key) ? (key as keyof T) : undefined;
}

function integerAt(widget: Json | undefined, field: string, max: number): number | undefined {
  const value = Number(textAt(widget, field));
  return Number.isInteger(value) && value >= 1 && value <= max ? value : undefined;
}

/** A list of the widget replaces that of the dashboard, also if it is empty. */
export function readSelection(dashboard: JsonObject, widget?: Json): Selection {
  return selectionOf(
    (name) => listAt(getIn(widget, ["filter", name]) ?? getIn(dashboard, ["filter", name])).map((item) => textAt(item)),
    TRAFFIC_LISTS,
  );
}

export function readWidget(dashboard: JsonObject, widget: Json | undefined): Widget {
  const type = keyOf(TYPES, textAt(widget, "type")) ?? "LINE";
  const metric = METRICS[keyOf(METRICS, textAt(widget, "metric")) ?? "REQUESTS"];
  const groupBy = type === "NUMBER" ? undefined : keyOf(GROUPINGS, textAt(widget, "groupBy"));
  const grouping = groupBy && GROUPINGS[groupBy];
  const by = grouping ? ` by ${groupBy === "API" ? "API" : grouping.label.toLowerCase()}` : "";
  return {
    title: textAt(widget, "title") || metric.label + by,
    type,
    metric,
    grouping,
    limit: integerAt(widget, "limit", 20) ?? LIMIT_DEFAULT,
    width: integerAt(widget, "width", 12) ?? TYPES[type].width,
    selection: readSelection(dashboard, widget),
  };
}

export function readWidgets(dashboard: JsonObject): Widget[] {
  return listAt(dashboard, "widgets").map((widget) => readWidget(dashboard, widget));
}

/** Widgets without groups that have the same filter make the same request, and so share it. */
export function requestOf({ type, grouping, metric, limit }: Widget): Request {
  const withSeries = type === "LINE";
  return grouping ? { withSeries, groupBy: grouping.dimension, order: metric.order, limit } : { withSeries };
}
