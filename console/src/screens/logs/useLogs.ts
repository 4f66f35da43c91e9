/** Searches the logs, page by page. */

import { AnalyticsService, type SearchLogsResponse } from "@admin/analytics_pb";
import { useInfiniteQuery } from "@tanstack/react-query";
import { useEnvironment } from "@/client/calls";
import { call } from "@/client/transport";
import { type LogRecord, LogType } from "@/gen/tidegate/analytics/v1/records_pb";
import type { Gaps } from "@/screens/analytics/Coverage";
import { boundsOf, type Range, type Selection, toFilter } from "@/screens/analytics/selection";
import { ANALYTICS_KEY, type Scope, STORE_QUERY } from "@/screens/analytics/view";

export interface Search {
  range: Range;
  selection: Selection;
  logFilter: {
    types?: LogType[];
    methods?: string[];
    pathPrefix?: string;
    requestIds?: string[];
    transactionIds?: string[];
    traceIds?: string[];
    onlyFailed?: boolean;
    minLatencyUs?: bigint;
  };
  pageSize?: number;
  withDetails?: boolean;
}

/** The pages that were loaded so far. */
export interface Found extends Gaps {
  records: LogRecord[];
  /** Of APIs, applications and plans, by ID. */
  names: Map<string, string>;
}

export function requestOf({ range, selection, ...rest }: Search) {
  // What a transition or a message did is in its attributes.
  const needsDetails = rest.logFilter.types?.some((type) => type === LogType.HEALTH || type === LogType.MESSAGE);
  return { withDetails: needsDetails, ...rest, ...boundsOf(range), filter: toFilter(selection) };
}

function join(pages: SearchLogsResponse[]): Found {
  return {
    records: pages.flatMap(({ records }) => records),
    names: new Map(pages.flatMap(({ names }) => Object.entries(names))),
    missingNodes: [...new Set(pages.flatMap(({ missingNodes }) => missingNodes))],
    silentEdges: pages[0]?.silentEdges ?? [],
    completeFromMs: pages[0]?.completeFromMs ?? 0n,
  };
}

type Request = ReturnType<typeof requestOf> & { pageToken?: string };

interface Options extends Pick<Scope, "service"> {
  enabled?: boolean;
  refetchInterval?: number | false;
}

export function useLogs(search: Search, { service = AnalyticsService.method, ...options }: Options = {}) {
  const environment = useEnvironment();
  const key = JSON.stringify(search, (_, value) => (typeof value === "bigint" ? String(value) : value));
  return useInfiniteQuery({
    ...STORE_QUERY,
    ...options,
    queryKey: [ANALYTICS_KEY, environment, "logs", key],
    initialPageParam: null as Request | null,
    // Further pages keep the start of the first, which moves with the clock.
    queryFn: async ({ signal, pageParam }) => {
      const request: Request = pageParam ?? requestOf(search);
      return { request, response: await call(service.searchLogs, request, environment, signal) };
    },
    getNextPageParam: ({ request, response }) =>
      response.nextPageToken ? { ...request, pageToken: response.nextPageToken } : undefined,
    select: ({ pages }) => join(pages.map(({ response }) => response)),
  });
}
