import { SubscriptionService } from "@admin/subscription_pb";
import type { ReactNode } from "react";
import { useParams } from "react-router";
import { useRead } from "@/client/calls";
import { SubscriptionDetail } from "@/screens/subscriptions/SubscriptionDetail";
import { Page } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";

export function Component(): ReactNode {
  const [path, { subscription: id }] = [usePaths(), useParams()];
  const query = useRead(SubscriptionService.method.getSubscription, { id });
  return (
    <QueryState query={query}>
      {(subscription) => (
        <Page
          title={`${subscription.apiName}: ${subscription.planName}`}
          parents={[
            ["Applications", path("applications")],
            [subscription.applicationName, path("applications", subscription.applicationId)],
          ]}
        >
          <SubscriptionDetail key={subscription.id} subscription={subscription} />
        </Page>
      )}
    </QueryState>
  );
}
