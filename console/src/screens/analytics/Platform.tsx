import { Switch } from "@mantine/core";
import type { ReactNode } from "react";
import { useSearchParams } from "react-router";
import { useEnvironment } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { Page } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { Toolbar } from "./controls";
import { TRAFFIC_LISTS } from "./selection";
import { Traffic } from "./Traffic";
import { useView } from "./view";

export function Component(): ReactNode {
  const [path, environment, rights] = [usePaths(), useEnvironment(), useRights("environment")];
  const allEnvironments = useSearchParams()[0].get("environments") === "all";
  const view = useView({ lists: TRAFFIC_LISTS, allEnvironments, logs: allEnvironments ? undefined : path("logs") });
  const subject =
    rights.isLoaded && !rights.may("PLATFORM", "R")
      ? "the APIs whose analytics you may see"
      : `the environment ${environment}`;
  return (
    <Page
      title="Analytics"
      description={
        allEnvironments
          ? "The traffic of all environments that you may see. Logs are per environment: open them from Top environments."
          : `The traffic of ${subject}.`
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
