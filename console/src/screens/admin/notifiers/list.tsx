/** What the lists of an environment's and an API's notifiers share. */

import { type Notifier, NotifierService } from "@admin/notifier_pb";
import { Text } from "@mantine/core";
import type { ReactNode } from "react";
import { usePages } from "@/client/calls";
import { type JsonObject, listAt, parseObject, textAt } from "@/editor/json";
import { counted, sentence } from "@/screens/cluster/format";
import { POLL } from "@/screens/cluster/health";
import type { Column } from "@/ui/DataTable";
import { usePaths } from "@/ui/paths";
import { NONE, Status } from "@/ui/values";
import { CreateDialog } from "../manifests/CreateDialog";
import { ChannelFields, EventFields, newSecret } from "./NotifierFields";

const parse = (notifier: Notifier) => ({ ...notifier, spec: parseObject(notifier.document) });

/** The path and query of a URL may be a credential. */
export function destination(spec: JsonObject): string {
  return spec.email
    ? `E-mail to ${listAt(spec, "email", "to").join(", ")}`
    : `Webhook to ${URL.parse(textAt(spec, "webhook", "url"))?.host}`;
}

function events(spec: JsonObject): string {
  const [first, ...more] = listAt(spec, "events");
  if (spec.onlyWhenNamed === true) return "Alerts that name it";
  if (!first) return "All";
  return more.length > 0 ? counted(more.length + 1, "event") : sentence(textAt(first));
}

function state({ lastError, hasPending }: Notifier): ReactNode {
  if (lastError) return <Status tone="error">Failing</Status>;
  return hasPending ? <Status tone="pending">Sending</Status> : <Status tone="ok">Up to date</Status>;
}

const clamped = (text: string) => (
  <Text size="sm" lineClamp={2} style={{ overflowWrap: "anywhere" }}>
    {text || NONE}
  </Text>
);

export function useNotifiers() {
  return usePages(NotifierService.method.listNotifiers, { pageSize: 500 }, (page) => page.notifiers.map(parse), POLL);
}

export function useColumns(): Column<ReturnType<typeof parse>>[] {
  const path = usePaths();
  return [
    { title: "Name", cell: ({ name }) => name, to: ({ id }) => path("notifiers", id) },
    { title: "State", cell: (row) => state(row) },
    { title: "Destination", cell: ({ spec }) => clamped(destination(spec)) },
    { title: "Events", cell: ({ spec }) => events(spec) },
    { title: "Last error", cell: ({ lastError }) => clamped(lastError), width: "28%" },
  ];
}

/** Creates a notifier of the API with the ID `api`, or else of the environment. */
export function NewNotifier({ api, onClose }: { api?: string; onClose(): void }): ReactNode {
  const template = { ...(api ? { api } : {}), webhook: { secret: newSecret() } };
  return (
    <CreateDialog kind="Notifier" area="notifiers" size="xl" template={template} onClose={onClose}>
      <ChannelFields />
      <EventFields />
    </CreateDialog>
  );
}
