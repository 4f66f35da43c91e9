import type { ReactNode } from "react";
import { ApplicationPage } from "@/screens/analytics/scopes";
import { LogSearch } from "./LogSearch";

export function Component(): ReactNode {
  return <ApplicationPage title="Logs">{(scope) => <LogSearch scope={scope} />}</ApplicationPage>;
}
