import { SubscriptionService } from "@admin/subscription_pb";
import type { ReactNode } from "react";
import { useParams } from "react-router";
import { useRead } from "@/client/calls";
import { QueryState } from "@/ui/QueryState";
import { SubscriptionDetail } from "./SubscriptionDetail";

export function Component(): ReactNode {
  const { subscription: id } = useParams();
  const query = useRead(SubscriptionService.method.getSubscription, { id });
  return <QueryState query={query}>{(found) => <SubscriptionDetail key={found.id} subscription={found} />}</QueryState>;
}
