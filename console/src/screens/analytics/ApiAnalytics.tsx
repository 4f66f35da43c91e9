import type { ReactNode } from "react";
import { Toolbar } from "./controls";
import { useApiScope } from "./scopes";
import { TRAFFIC_LISTS } from "./selection";
import { Traffic } from "./Traffic";
import { useView } from "./view";

export function Component(): ReactNode {
  const view = useView({ ...useApiScope(), lists: TRAFFIC_LISTS });
  return (
    <>
      <Toolbar view={view} main={["applications", "plans", "statuses"]} />
      <Traffic view={view} />
    </>
  );
}
