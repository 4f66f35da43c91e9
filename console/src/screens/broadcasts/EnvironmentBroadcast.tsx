import { Paper } from "@mantine/core";
import type { ReactNode } from "react";
import { useRights } from "@/client/permissions";
import { Page } from "@/ui/Page";
import { BroadcastForm } from "./BroadcastForm";

export function Component(): ReactNode {
  return (
    <Page title="Broadcast" description="A message to the members of this environment.">
      <Paper withBorder p="md">
        <BroadcastForm denied={useRights("environment").denied("MESSAGE", "C")} />
      </Paper>
    </Page>
  );
}
