import type { ReactNode } from "react";
import { useRights } from "@/client/permissions";
import { useApi } from "@/screens/api/context";
import { Section } from "@/ui/Page";
import { AlertList, NewAlertButton } from "./AlertList";
import { History } from "./History";

export function Component(): ReactNode {
  const { api, rights } = useApi();
  const denied = useRights("environment").denied("ALERT", "C") && rights.denied("ALERT", "C");
  return (
    <>
      <Section
        title="Alerts"
        description="Conditions on this API. Those on the whole environment are not listed here."
        actions={<NewAlertButton api={api.id} denied={denied} />}
      >
        <AlertList api={api.id} />
      </Section>
      <History api={api.id} />
    </>
  );
}
