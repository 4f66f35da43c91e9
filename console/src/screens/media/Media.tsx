import { Paper } from "@mantine/core";
import type { ReactNode } from "react";
import { Page } from "@/ui/Page";
import { MediaTable } from "./MediaTable";
import { MediaUpload } from "./MediaUpload";

export function Component(): ReactNode {
  return (
    <Page
      title="Media"
      description="Files for pages, categories and the portal. A link to one works without a login."
      actions={<MediaUpload />}
    >
      <Paper withBorder p="md">
        <MediaTable />
      </Paper>
    </Page>
  );
}
