import type { ReactNode } from "react";
import { Page } from "@/ui/Page";
import { LogSearch } from "./LogSearch";

export function Component(): ReactNode {
  return (
    <Page
      title="Logs"
      description="Requests, connections and webhook calls of the APIs that you may see, newest first."
    >
      <LogSearch scope={{}} />
    </Page>
  );
}
