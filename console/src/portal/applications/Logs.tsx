import { Code, Paper, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";
import type { LogRecord } from "@/gen/tidegate/analytics/v1/records_pb";
import { Coverage } from "@/screens/analytics/Coverage";
import { ExactTime, formatMicros, Outcome, summaryOf } from "@/screens/logs/cells";
import { logFilterOf } from "@/screens/logs/filters";
import { useLogs } from "@/screens/logs/useLogs";
import { type Column, DataTable, LoadMore } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { QueryState } from "@/ui/QueryState";
import { NONE } from "@/ui/values";
import { Filters, useTrafficView } from "./traffic";

export function Component(): ReactNode {
  const view = useTrafficView();
  const { range, selection, parameters, service } = view;
  const query = useLogs({ range, selection, logFilter: logFilterOf(parameters) }, { service });
  const empty = <Empty title="No requests match" description="A request appears a few seconds after it completes." />;
  return (
    <Stack>
      <Filters view={view} />
      <Coverage of={query.data} isLogSearch />
      <Paper withBorder p="md">
        <QueryState query={query}>
          {({ records, names }) => (
            <DataTable
              label="Requests"
              rows={records}
              rowKey={({ id }) => id}
              columns={columnsOf(names)}
              empty={empty}
            />
          )}
        </QueryState>
        <LoadMore query={query} />
      </Paper>
    </Stack>
  );
}

function columnsOf(names: Map<string, string>): Column<LogRecord>[] {
  const summary = (record: LogRecord) => (
    <>
      <Text size="sm" fw={500} miw={160} style={{ overflowWrap: "anywhere" }}>
        {summaryOf(record)}
      </Text>
      <Text size="xs" c="dimmed">
        {record.errorKey}
      </Text>
    </>
  );
  return [
    { title: "Status", width: 1, cell: (record) => <Outcome record={record} /> },
    { title: "Request", cell: summary },
    { title: "Time", cell: ({ timeMs }) => <ExactTime ms={timeMs} /> },
    { title: "API", cell: ({ apiId }) => names.get(apiId) ?? NONE },
    { title: "Latency", align: "right", cell: ({ latencyUs }) => formatMicros(latencyUs).replace(" ", "\u00a0") },
    {
      title: "Request ID",
      cell: ({ requestId }) => <Code>{requestId}</Code>,
    },
  ];
}
