import type { Subscription } from "@admin/subscription_pb";
import type { Column } from "@/ui/DataTable";
import { Time } from "@/ui/values";
import { SubscriptionState } from "./states";

/** The columns of a list of subscriptions, after the one that names the other side. */
export const SUBSCRIPTION_COLUMNS: Column<Subscription>[] = [
  { title: "Plan", cell: ({ planName, planId }) => planName || planId },
  { title: "Status", cell: SubscriptionState },
  { title: "Created", cell: ({ createdMs }) => <Time ms={createdMs} /> },
  { title: "Ends", cell: ({ endingMs }) => <Time ms={endingMs} /> },
];
