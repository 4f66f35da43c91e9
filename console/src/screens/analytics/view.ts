/** The state of a dashboard or a log search, which is in the URL, and the queries that follow it. */

import { AnalyticsService, type QueryAnalyticsRequestSchema, type QueryAnalyticsResponse } from "@admin/analytics_pb";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { type UseQueryResult, useQuery } from "@tanstack/react-query";
import { useSearchParams } from "react-router";
import { useEnvironment } from "@/client/calls";
import { call } from "@/client/transport";
import {
  boundsOf,
  LIST_NAMES,
  LISTS,
  type ListName,
  type Parameters,
  parseRange,
  type Range,
  rangeParameters,
  type Selection,
  selectionOf,
  selectionParameters,
  toFilter,
  withParameters,
} from "./selection";

/** The first part of the key of every query of the analytics store. */
export const ANALYTICS_KEY = "analytics";
/** These queries are expensive, and changes of the configuration do not affect them. */
export const STORE_QUERY = { gcTime: 0, refetchOnWindowFocus: false, meta: { ignoresChanges: true } };

export const REFRESH_SECONDS = ["0", "10", "30", "300"];
export const DEFAULT_REFRESH = "30";

export interface Scope {
  /** What the page is about. It cannot be changed. */
  fixed?: Selection;
  /** The filters that the page has; all by default. */
  lists?: ListName[];
  /** The path of its log search, if the caller may use that. */
  logs?: string;
  allEnvironments?: boolean;
  health?: boolean;
  isLogSearch?: boolean;
  /** By default the methods of the operator API. */
  service?: Pick<typeof AnalyticsService.method, "queryAnalytics" | "searchLogs">;
}

export interface View extends Scope {
  parameters: URLSearchParams;
  range: Range;
  /** The filters of the URL. */
  chosen: Selection;
  /** With `fixed`. */
  selection: Selection;
  /** In seconds; one of `REFRESH_SECONDS`. */
  refresh: string;
  update(changes: Parameters, options?: { replace?: boolean }): void;
}

export function useView(scope: Scope): View {
  const [parameters, setParameters] = useSearchParams();
  const lists = (scope.lists ?? LIST_NAMES).filter((name) => !scope.fixed?.[name]);
  const chosen = selectionOf((name) => parameters.getAll(LISTS[name].parameter).filter(Boolean), lists);
  return {
    ...scope,
    lists,
    parameters,
    range: parseRange(parameters, scope.isLogSearch),
    chosen,
    selection: { ...chosen, ...scope.fixed },
    refresh: REFRESH_SECONDS.find((seconds) => seconds === parameters.get("refresh")) ?? DEFAULT_REFRESH,
    update: (changes, options) => setParameters(withParameters(location.search, changes), options),
  };
}

/** Returns the URL of the logs that a view covers, narrowed by `changes`; nothing if the caller has no such page. */
export function logsUrl(view: View, changes: Parameters = {}): string | undefined {
  const all = { ...rangeParameters(view.range), ...selectionParameters(view.chosen), ...changes };
  return view.logs && `${view.logs}?${withParameters(view.health ? "type=health" : "", all)}`;
}

/** Returns a view that has `selection` instead of the filters of the URL. */
export function withSelection(view: View, selection: Selection): View {
  return { ...view, chosen: selection, selection: { ...selection, ...view.fixed } };
}

/** Fixed times are read once, and so are logs, whose rows would move under the pointer. */
export function refreshInterval({ range, refresh, isLogSearch }: View): number | false {
  return typeof range === "string" && !isLogSearch && refresh !== "0" && Number(refresh) * 1000;
}

export type AnalyticsQuery = UseQueryResult<QueryAnalyticsResponse>;
export type Request = Pick<
  Exclude<MessageInitShape<typeof QueryAnalyticsRequestSchema>, { $typeName: string }>,
  "withSeries" | "groupBy" | "limit" | "order"
>;

/** Reads the counts of a view. */
export function useAnalytics(view: View, request: Request, enabled = true): AnalyticsQuery {
  const { range, allEnvironments, health, service = AnalyticsService.method } = view;
  const [environment, input] = [
    useEnvironment(),
    { ...request, allEnvironments, health, filter: toFilter(view.selection) },
  ];
  const shape = JSON.stringify(request);
  return useQuery<QueryAnalyticsResponse>({
    ...STORE_QUERY,
    queryKey: [ANALYTICS_KEY, environment, shape, range, input],
    queryFn: ({ signal }) => call(service.queryAnalytics, { ...input, ...boundsOf(range) }, environment, signal),
    // Another range or filter shows the previous result while it loads, but other groups do not.
    placeholderData: (previous, query) => (query?.queryKey[2] === shape ? previous : undefined),
    refetchInterval: refreshInterval(view),
    enabled,
  });
}
