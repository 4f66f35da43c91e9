import { type AuditRecord, AuditService } from "@admin/audit_pb";
import { Anchor, Flex, Group, NativeSelect, Select, Text, TextInput } from "@mantine/core";
import type { ReactNode } from "react";
import { useEnvironment, usePages } from "@/client/calls";
import type { AuditEvent } from "@/client/names";
import { sentence } from "@/screens/cluster/format";
import { type Column, DataTable, LoadMore, SearchInput } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { useUrlState } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { NONE, Time } from "@/ui/values";
import { RecordDrawer } from "./RecordDrawer";

const changes = <const K extends string>(...kinds: K[]) =>
  kinds.flatMap((kind) => (["CREATED", "UPDATED", "DELETED"] as const).map((verb) => `${kind}_${verb}` as const));
const API_VERBS = [
  "DEPLOYED",
  "ROLLBACKED",
  "STARTED",
  "STOPPED",
  "REVIEW_ASKED",
  "REVIEW_ACCEPTED",
  "REVIEW_REJECTED",
] as const;
const ROLLOUT_VERBS = ["STARTED", "ADVANCED", "PAUSED", "RESUMED", "COMPLETED", "ROLLED_BACK"] as const;

/** The filter offers these, and those of the records that are shown. */
const API_EVENTS: AuditEvent[] = [
  ...changes("API", "MEMBERSHIP"),
  ...API_VERBS.map((verb) => `API_${verb}` as const),
  ...ROLLOUT_VERBS.map((verb) => `API_ROLLOUT_${verb}` as const),
  "MESSAGE_SENT",
  "PLAN_CLOSED",
  "SUBSCRIPTION_ACCEPTED",
];
const OTHER_EVENTS: AuditEvent[] = [
  ...changes("APPLICATION", "DICTIONARY", "NOTIFIER", "ROLE", "USER", "GROUP"),
  "TOKEN_CREATED",
  "TOKEN_DELETED",
  "PASSWORD_CHANGED",
  "USER_CONNECTED",
];

const NO_FILTERS = { scope: "", api: "", actor: "", event: "", from: "", to: "", record: "" };

/** Returns a local time of a day as a bound, or 0 for none. */
function bound(day: string, time: string): bigint {
  return BigInt(Math.max(0, (day && new Date(`${day}T${time}`).getTime()) || 0));
}

interface Props {
  /** Lists only the records of this API. */
  api?: string;
  /** Whether the caller may read the records of the whole organisation. */
  readsAll?: boolean;
}

export function Records({ api, readsAll = false }: Props): ReactNode {
  const [[filters, update], environment] = [useUrlState(NO_FILTERS), useEnvironment()];
  const organization = readsAll && !filters.scope && !filters.api;
  const request = {
    organization,
    api: api ?? filters.api.trim(),
    actor: filters.actor.trim(),
    events: filters.event ? [filters.event] : [],
    fromMs: bound(filters.from, "00:00"),
    toMs: bound(filters.to, "23:59:59.999"),
    pageSize: 50,
  };
  const query = usePages(AuditService.method.listAuditRecords, request, (page) => page.records);
  const events = new Set([
    ...API_EVENTS,
    ...(api ? [] : OTHER_EVENTS),
    ...(query.data ?? []).map(({ event }) => event),
    ...request.events,
  ]);
  const opened = query.data?.find(({ sequence }) => String(sequence) === filters.record);
  const columns: Column<AuditRecord>[] = [
    { title: "Time", cell: ({ timeMs }) => <Time ms={timeMs} />, width: 160 },
    {
      title: "Event",
      cell: ({ event, sequence }) => (
        <Anchor component="button" size="sm" fw={500} ta="left" onClick={() => update({ record: String(sequence) })}>
          {sentence(event)}
        </Anchor>
      ),
    },
    {
      title: "Object",
      cell: ({ name, id }) => (
        <Text size="sm" style={{ overflowWrap: "anywhere" }}>
          {name || id || NONE}
        </Text>
      ),
    },
    { title: "By", cell: ({ actor, isUser }) => (isUser ? actor : `${actor} (token)`) },
    ...(organization ? [{ title: "Environment", cell: (record: AuditRecord) => record.environment || NONE }] : []),
  ];
  const day = (name: "from" | "to", label: string) => (
    <TextInput
      type="date"
      aria-label={label}
      leftSection={
        <Text size="xs" c="dimmed">
          {label}
        </Text>
      }
      leftSectionWidth={46}
      w={180}
      value={filters[name]}
      onChange={(event) => update({ [name]: event.currentTarget.value }, { replace: true })}
    />
  );
  return (
    <>
      <Group gap="xs">
        {readsAll && (
          <NativeSelect
            aria-label="Scope"
            data={[
              { value: "", label: "Organisation" },
              { value: "environment", label: `Only ${environment}` },
            ]}
            disabled={filters.api !== ""}
            value={organization ? "" : "environment"}
            onChange={(event) => update({ scope: event.currentTarget.value })}
          />
        )}
        <Select
          aria-label="Event"
          placeholder="All events"
          w={200}
          searchable
          clearable
          data={[...events].sort().map((value) => ({ value, label: sentence(value) }))}
          value={filters.event || null}
          onChange={(event) => update({ event: event ?? "" })}
        />
        <Flex w={160}>
          <SearchInput
            label="User or token"
            value={filters.actor}
            onChange={(actor) => update({ actor }, { replace: true })}
          />
        </Flex>
        {!api && (
          <Flex w={160}>
            <SearchInput
              label="API name or ID"
              value={filters.api}
              onChange={(text) => update({ api: text }, { replace: true })}
            />
          </Flex>
        )}
        {day("from", "From")}
        {day("to", "Until")}
      </Group>
      <QueryState query={query}>
        {(records) => (
          <DataTable
            label="Audit records"
            rows={records}
            rowKey={({ sequence }) => String(sequence)}
            columns={columns}
            empty={
              <Empty
                title="No records match"
                description={query.hasNextPage ? "Load more to search older records." : "Names must match in full."}
              />
            }
          />
        )}
      </QueryState>
      <LoadMore query={query} />
      {opened && <RecordDrawer record={opened} onClose={() => update({ record: "" })} />}
    </>
  );
}
