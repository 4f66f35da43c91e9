import type { ReactNode } from "react";
import { YamlEditor } from "@/editor/lazy";
import { Section } from "@/ui/Page";
import { useUrlState } from "@/ui/paths";

export function Component(): ReactNode {
  const [{ field }] = useUrlState({ field: "" });
  return (
    <Section
      title="Definition"
      description="The whole draft, with the fields that no form shows. Comments are not stored."
    >
      <YamlEditor label="Definition" field={field} />
    </Section>
  );
}
