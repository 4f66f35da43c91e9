import type { ReactNode } from "react";
import { useApi } from "@/screens/api/context";
import { Section } from "@/ui/Page";
import { BroadcastForm } from "./BroadcastForm";

export function Component(): ReactNode {
  const { api, rights } = useApi();
  return (
    <Section
      title="Broadcast"
      description="A message to the members of the applications that are subscribed to this API."
    >
      <BroadcastForm api={api.id} denied={rights.denied("MESSAGE", "C")} />
    </Section>
  );
}
