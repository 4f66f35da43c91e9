import { type Notifier, NotifierService } from "@admin/notifier_pb";
import { Text } from "@mantine/core";
import type { ReactNode } from "react";
import { usePages } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { type JsonObject, listAt, parseObject, textAt } from "@/editor/json";
import { counted, sentence } from "@/screens/cluster/format";
import { POLL } from "@/screens/cluster/health";
import { usePaths } from "@/ui/paths";
import { NONE, Status } from "@/ui/values";
import { ListPage } from "../ListPage";
import { CreateDialog } from "../manifests/CreateDialog";
import { ChannelFields, EventFields, newSecret } from "./NotifierFields";

const parse = (notifier: Notifier) => ({ ...notifier, spec: parseObject(notifier.document) });

/** The path and query of a URL may be a credential. */
function destination(spec: JsonObject): string {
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

export function Component(): ReactNode {
  const query = usePages(
    NotifierService.method.listNotifiers,
    { pageSize: 500 },
    (page) => page.notifiers.map(parse),
    POLL,
  );
  const path = usePaths();
  return (
    <ListPage
      title="Notifiers"
      description="They send events of APIs, subscriptions, reviews and alerts to a webhook or by e-mail."
      noun="notifier"
      query={query}
      rowKey={({ id }) => id}
      searched={({ name, spec }) => [name, destination(spec)]}
      columns={[
        { title: "Name", cell: ({ name }) => name, to: ({ id }) => path("notifiers", id) },
        { title: "State", cell: (row) => state(row) },
        { title: "Destination", cell: ({ spec }) => clamped(destination(spec)) },
        { title: "Events", cell: ({ spec }) => events(spec) },
        { title: "Last error", cell: ({ lastError }) => clamped(lastError), width: "28%" },
      ]}
      denied={useRights("environment").denied("NOTIFICATION", "C")}
      dialog={(onClose) => (
        <CreateDialog
          kind="Notifier"
          area="notifiers"
          size="xl"
          template={{ webhook: { secret: newSecret() } }}
          onClose={onClose}
        >
          <ChannelFields />
          <EventFields />
        </CreateDialog>
      )}
    />
  );
}
