import { Switch } from "@mantine/core";
import type { ReactNode } from "react";
import { useSearchParams } from "react-router";
import { useEnvironment } from "@/client/calls";
import { Page } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { Toolbar } from "./controls";
import { TRAFFIC_LISTS } from "./selection";
import { Traffic } from "./Traffic";
import { useView } from "./view";

export function Component(): ReactNode {
  const [path, environment] = [usePaths(), useEnvironment()];
  const allEnvironments = useSearchParams()[0].get("environments") === "all";
  const view = useView({ lists: TRAFFIC_LISTS, allEnvironments, logs: allEnvironments ? undefined : path("logs") });
  return (
    <Page
      title="Analytics"
      description={
        allEnvironments
          ? "The traffic of all environments that you may see. Logs are per environment: open them from Top environments."
          : `The traffic of the APIs that you may see in ${environment}.`
      }
      actions={
        <Switch
          label="All environments"
          checked={allEnvironments}
          onChange={(event) => view.update({ environments: event.currentTarget.checked ? "all" : "" })}
        />
      }
    >
      <Toolbar view={view} main={["apis", "applications", "plans", "statuses"]} />
      <Traffic view={view} />
    </Page>
  );
}
