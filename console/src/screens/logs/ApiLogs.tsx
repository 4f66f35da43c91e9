import type { ReactNode } from "react";
import { useApiScope } from "@/screens/analytics/scopes";
import { LogSearch } from "./LogSearch";

export function Component(): ReactNode {
  return <LogSearch scope={useApiScope()} />;
}
