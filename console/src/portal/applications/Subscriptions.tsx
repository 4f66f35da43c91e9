import type { Subscription } from "@admin/subscription_pb";
import { Button, Paper } from "@mantine/core";
import { ConsumerService } from "@portal/consumer_pb";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { usePages } from "@/client/calls";
import { SubscriptionState } from "@/screens/subscriptions/states";
import { type Column, DataTable, LoadMore } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { QueryState } from "@/ui/QueryState";
import { Time } from "@/ui/values";
import { usePaths } from "../paths";
import { useApplication } from "./reading";

export function Component(): ReactNode {
  const [{ id: application }, path] = [useApplication(), usePaths()];
  const query = usePages(ConsumerService.method.listSubscriptions, { application }, (page) => page.subscriptions);
  const columns: Column<Subscription>[] = [
    { title: "API", cell: ({ apiName, apiId }) => apiName || apiId, to: ({ id }) => path("subscriptions", id) },
    { title: "Plan", cell: ({ planName, planId }) => planName || planId },
    { title: "Status", cell: SubscriptionState },
    { title: "Created", cell: ({ createdMs }) => <Time ms={createdMs} /> },
  ];
  const empty = (
    <Empty title="No subscriptions yet" description="Subscribe to a plan to get access to its API.">
      <Button component={Link} to={path()}>
        Browse APIs
      </Button>
    </Empty>
  );
  return (
    <Paper withBorder p="md">
      <QueryState query={query}>
        {(rows) => (
          <DataTable label="Subscriptions" rows={rows} rowKey={({ id }) => id} columns={columns} empty={empty} />
        )}
      </QueryState>
      <LoadMore query={query} />
    </Paper>
  );
}
