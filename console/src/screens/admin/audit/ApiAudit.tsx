import type { ReactNode } from "react";
import { useApi } from "@/screens/api/context";
import { Section } from "@/ui/Page";
import { Records } from "./Records";

export function Component(): ReactNode {
  return (
    <Section title="Audit log" description="Changes of this API and of its plans, subscriptions, members and reviews.">
      <Records api={useApi().api.id} />
    </Section>
  );
}
