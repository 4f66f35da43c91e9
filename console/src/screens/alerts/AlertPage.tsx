import type { ReactNode } from "react";
import { useParams } from "react-router";
import { type Action, useRights } from "@/client/permissions";
import { FormOrYaml } from "@/editor/FormOrYaml";
import { SwitchField, TextField } from "@/editor/fields";
import { textAt } from "@/editor/json";
import { ManifestPage } from "@/screens/admin/manifests/ManifestPage";
import { type StoredResource, useStored } from "@/screens/admin/manifests/useStored";
import { Section } from "@/ui/Page";
import { QueryState } from "@/ui/QueryState";
import { Details, Time } from "@/ui/values";
import { ConditionFields, NotificationFields } from "./AlertFields";
import { History } from "./History";
import { MuteButton } from "./MuteButton";
import { CurrentState, useAlerts } from "./states";

export function Component(): ReactNode {
  const { id = "" } = useParams();
  return <QueryState query={useStored("alert", id)}>{(stored) => <Alert resource={id} stored={stored} />}</QueryState>;
}

function Alert({ resource, stored }: { resource: string; stored: StoredResource }): ReactNode {
  const api = textAt(stored.document, "api");
  const [environment, inApi] = [useRights("environment"), useRights(api ? { api } : "environment")];
  const status = useAlerts(api).data?.find(({ id }) => id === stored.id);
  const denied = (action: Action) => environment.denied("ALERT", action) && inApi.denied("ALERT", action);
  return (
    <ManifestPage
      kind="alert"
      manifestKind="Alert"
      resource={resource}
      list={
        api && !environment.may("ALERT", "R")
          ? [`Alerts of ${status?.apiName || "the API"}`, "apis", api, "alerts"]
          : ["Alerts", "alerts"]
      }
      deletion="Its history is deleted with it. If it is firing, no notification says that it has resolved."
      denied={denied}
    >
      {status && (
        <Section title="State" actions={<MuteButton status={status} denied={denied("U")} />}>
          <Details
            items={[
              ["State", <CurrentState key="state" status={status} />],
              ["Since", <Time key="since" ms={status.sinceMs} />],
              ["Fires on", status.condition],
              ["Measured then", status.detail],
            ]}
          />
        </Section>
      )}
      <FormOrYaml label="Alert">
        <Section title="When it fires" actions={<SwitchField path={["enabled"]} label="Enabled" byDefault />}>
          <ConditionFields />
        </Section>
        <Section title="Notification">
          <NotificationFields>
            <TextField path={["name"]} label="Name" required />
          </NotificationFields>
        </Section>
      </FormOrYaml>
      {status && <History alert={stored.id} />}
    </ManifestPage>
  );
}
