import { Button } from "@mantine/core";
import type { Page } from "@portal/catalogue_pb";
import { IconDownload } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { download } from "@/ui/values";

/** Saves the description of an API, for code generators and other tools. */
export function DownloadButton({ page, content }: { page: Page; content(): unknown }): ReactNode {
  return (
    <Button
      variant="default"
      size="xs"
      ml="auto"
      leftSection={<IconDownload size={14} aria-hidden />}
      onClick={() => download(`${page.type}.json`, JSON.stringify(content(), null, 2))}
    >
      Download
    </Button>
  );
}
