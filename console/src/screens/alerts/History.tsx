import { type AlertEvent, AlertService, AlertState } from "@admin/alert_pb";
import { Anchor } from "@mantine/core";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { usePages } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { rangeParameters, withParameters } from "@/screens/analytics/selection";
import { TIMES } from "@/screens/analytics/times";
import { POLL } from "@/screens/cluster/health";
import { type Column, DataTable, LoadMore } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { NONE, Status } from "@/ui/values";
import { Severity } from "./states";

/** The link of an event shows this much before it and after it. */
const [BEFORE_MS, AFTER_MS] = [15 * 60_000, 5 * 60_000];

/** The events of one alert, of the alerts of one API, or of all. */
export function History({ alert, api }: { alert?: string; api?: string }): ReactNode {
  const [path, seesPlatform] = [usePaths(), useRights("environment").may("PLATFORM", "R")];
  // The server cannot filter by API, so an API's page reads more at once.
  const request = { alert, pageSize: api ? 200 : 25 };
  const query = usePages(
    AlertService.method.listAlertEvents,
    request,
    (page) => page.events.filter(({ apiId }) => !api || apiId === api),
    POLL,
  );
  const traffic = ({ apiId, timeMs }: AlertEvent) => {
    const minute = Number(timeMs - (timeMs % 60_000n));
    const search = withParameters("", rangeParameters({ from: minute - BEFORE_MS, to: minute + AFTER_MS }));
    return (
      (apiId || seesPlatform) && (
        <Anchor
          component={Link}
          size="sm"
          to={`${apiId ? path("apis", apiId, "analytics") : path("analytics")}?${search}`}
        >
          Traffic
        </Anchor>
      )
    );
  };
  const columns: Column<AlertEvent>[] = [
    {
      title: "Time",
      width: 140,
      cell: ({ timeMs }) => TIMES.dayAndSecond.format(Number(timeMs)).replaceAll(" ", "\u00a0"),
    },
    ...(alert
      ? []
      : [
          {
            title: "Alert",
            cell: (event: AlertEvent) => event.alertName,
            to: (event: AlertEvent) => path("alerts", event.alertId),
          },
        ]),
    {
      title: "Event",
      cell: ({ state }) =>
        state === AlertState.FIRING ? <Status tone="error">Fired</Status> : <Status tone="ok">Resolved</Status>,
    },
    ...(api ? [] : [{ title: "Severity", cell: ({ severity }: AlertEvent) => <Severity severity={severity} /> }]),
    { title: "Measured", cell: ({ detail }) => <span style={{ overflowWrap: "anywhere" }}>{detail || NONE}</span> },
    { title: "", cell: traffic },
  ];
  return (
    <Section title="History" description="When alerts fired and resolved, newest first.">
      <QueryState query={query}>
        {(events) => (
          <DataTable
            label="History"
            rows={events}
            rowKey={({ alertId, timeMs, state }) => `${alertId} ${timeMs} ${state}`}
            columns={columns}
            empty={<Empty title={query.hasNextPage ? "None among the newest events" : "Nothing has fired yet"} />}
          />
        )}
      </QueryState>
      <LoadMore query={query} />
    </Section>
  );
}
