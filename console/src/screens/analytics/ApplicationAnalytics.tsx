import type { ReactNode } from "react";
import { Toolbar } from "./controls";
import { ApplicationPage } from "./scopes";
import { TRAFFIC_LISTS } from "./selection";
import { Traffic } from "./Traffic";
import { type Scope, useView } from "./view";

export function Component(): ReactNode {
  return <ApplicationPage title="Analytics">{(scope) => <Dashboard scope={scope} />}</ApplicationPage>;
}

function Dashboard({ scope }: { scope: Scope }): ReactNode {
  const view = useView({ ...scope, lists: TRAFFIC_LISTS });
  return (
    <>
      <Toolbar view={view} main={["apis", "plans", "statuses"]} />
      <Traffic view={view} />
    </>
  );
}
