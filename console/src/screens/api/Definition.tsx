import type { ReactNode } from "react";
import { YamlEditor } from "@/editor/lazy";
import { Section } from "@/ui/Page";

export function Component(): ReactNode {
  return (
    <Section
      title="Definition"
      description="The whole draft, with the fields that no form shows. Comments are not stored."
    >
      <YamlEditor label="Definition" />
    </Section>
  );
}
