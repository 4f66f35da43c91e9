import { EdgeService } from "@admin/edge_pb";
import { Text } from "@mantine/core";
import type { ReactNode } from "react";
import { useEnvironment, useRead } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { RegionTraffic } from "@/screens/analytics/RegionTraffic";
import { Deployed, ownerName, PortalState, RunState } from "@/screens/apis/labels";
import { Section } from "@/ui/Page";
import { Copyable, Details, Tags } from "@/ui/values";
import { useApi, useApiPath } from "../context";
import { curlCommand } from "../design/listeners";
import { securityName } from "../plans/states";
import { NextStep } from "./NextStep";

export function Component(): ReactNode {
  const [{ api, rights, draft }, analytics] = [useApi(), useApiPath("analytics")];
  const curl = curlCommand(draft.stored.document, useEdgeOrigin());
  const plans = api.plans
    .filter(({ status }) => status === "published")
    .map(({ name, security }) => `${name}: ${securityName(security)}`);
  return (
    <>
      <NextStep />
      <Section title="State">
        <Details
          items={[
            ["Edges", <RunState key="state" api={api} />],
            ["Deployment", <Deployed key="deployment" api={api} />],
            ["Portal", <PortalState key="portal" api={api} />],
            ["Plans", <Tags key="plans" tags={plans} />],
            ["Address", api.entrypoints.join(", ")],
            ["Version", api.version],
            ["Owner", ownerName(api)],
            ["Sharding tags", <Tags key="tags" tags={api.tags} />],
          ]}
        />
        {curl && (
          <div>
            <Text size="xs" c="dimmed">
              Example request
            </Text>
            <Copyable label="Example request" value={curl} />
          </div>
        )}
      </Section>
      {rights.may("ANALYTICS", "R") && <RegionTraffic api={api.id} to={analytics} />}
    </>
  );
}

/** Returns the origin of a connected edge, or a placeholder. */
function useEdgeOrigin(): string {
  const [environment, enabled] = [useEnvironment(), useRights("environment").may("INSTANCE", "R")];
  const { data } = useRead(EdgeService.method.listEdges, {}, { enabled });
  const addresses = data?.edges.find((edge) => edge.connected && edge.environment === environment)?.addresses;
  const scheme = addresses?.http ? "http" : "https";
  // An edge that listens on all interfaces does not know the name under which clients reach it.
  return `${scheme}://${addresses?.[scheme]?.replace(/^(0\.0\.0\.0|\[::\])/, "EDGE") ?? "EDGE"}`;
}
