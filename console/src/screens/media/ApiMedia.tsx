import type { ReactNode } from "react";
import { useApi } from "@/screens/api/context";
import { Section } from "@/ui/Page";
import { MediaTable } from "./MediaTable";
import { MediaUpload } from "./MediaUpload";

export function Component(): ReactNode {
  const { id } = useApi().api;
  return (
    <Section
      title="Media"
      description="Files for the pages of this API. A link to one works without a login."
      actions={<MediaUpload api={id} />}
    >
      <MediaTable api={id} />
    </Section>
  );
}
