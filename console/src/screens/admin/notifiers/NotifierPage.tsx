import { NotifierService } from "@admin/notifier_pb";
import { Alert } from "@mantine/core";
import type { ReactNode } from "react";
import { useParams } from "react-router";
import { useRead } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { FormOrYaml } from "@/editor/FormOrYaml";
import { parseObject, textAt } from "@/editor/json";
import { POLL } from "@/screens/cluster/health";
import { Section } from "@/ui/Page";
import { ManifestPage } from "../manifests/ManifestPage";
import { ChannelFields, EventFields } from "./NotifierFields";

export function Component(): ReactNode {
  const [{ id = "" }, rights] = [useParams(), useRights("environment")];
  const notifier = useRead(NotifierService.method.getNotifier, { notifier: id }, POLL).data;
  const [lastError, api] = [notifier?.lastError, notifier && textAt(parseObject(notifier.document), "api")];
  const inApi = useRights(api ? { api } : "environment");
  return (
    <ManifestPage
      kind="notifier"
      manifestKind="Notifier"
      resource={id}
      list={api ? [`Notifiers of ${api}`, "apis", api, "notifiers"] : ["Notifiers", "notifiers"]}
      deletion="Notifications that it has not sent yet are discarded."
      denied={(action) => rights.denied("NOTIFICATION", action) && inApi.denied("NOTIFICATION", action)}
    >
      {lastError && (
        <Alert color="red" title="Sending fails, and is retried for a day">
          {lastError}
        </Alert>
      )}
      <FormOrYaml label="Notifier">
        <Section title="Destination">
          <ChannelFields />
        </Section>
        <Section title="What it sends">
          <EventFields />
        </Section>
      </FormOrYaml>
    </ManifestPage>
  );
}
