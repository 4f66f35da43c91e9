import { type Subscription, SubscriptionStatus, type Webhook as WebhookState } from "@admin/subscription_pb";
import { Alert, Button, Group, Text } from "@mantine/core";
import { ConsumerService } from "@portal/consumer_pb";
import { IconAlertTriangle } from "@tabler/icons-react";
import { type ReactNode, useState } from "react";
import { useRead, useWrite } from "@/client/calls";
import { parseObject, textAt } from "@/editor/json";
import { hasFailed, isOpen, isStopped } from "@/screens/subscriptions/states";
import { DELIVERY_COLUMNS } from "@/screens/subscriptions/Webhook";
import { RotateDialog, SettingsDialog } from "@/screens/subscriptions/WebhookDialogs";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { QueryState } from "@/ui/QueryState";
import { Details, Status, type Tone } from "@/ui/values";

const POLL_MS = 3_000;
const { restartWebhook, stopWebhook, startWebhook, updateSubscription, rotateSigningSecret, listDeliveries } =
  ConsumerService.method;

function stateOf(subscription: Subscription): [Tone, string] {
  if (hasFailed(subscription)) return ["error", "Failed"];
  if (isStopped(subscription)) return ["warning", "Stopped"];
  if (subscription.status !== SubscriptionStatus.ACCEPTED) return ["off", "Not delivering"];
  return subscription.webhook?.edgeId ? ["ok", "Delivering"] : ["pending", "Starting"];
}

export function Webhook({ subscription, webhook }: { subscription: Subscription; webhook: WebhookState }): ReactNode {
  const [dialog, setDialog] = useState<"settings" | "rotate">();
  const restart = useWrite(restartWebhook, { success: "Webhook restarted" });
  const stop = useWrite(stopWebhook, { success: "Webhook stopped" });
  const start = useWrite(startWebhook, { success: "Webhook started" });
  const [toggle, toggleLabel] = isStopped(subscription) ? [start, "Start deliveries"] : [stop, "Stop deliveries"];
  const [settings, [tone, label]] = [parseObject(webhook.consumerConfiguration), stateOf(subscription)];
  const props = { subscription, onClose: () => setDialog(undefined) };
  return (
    <>
      <Section title="Webhook">
        {hasFailed(subscription) && (
          <Alert color="red" icon={<IconAlertTriangle />} title="Deliveries have stopped">
            <Text size="sm" style={{ overflowWrap: "anywhere" }}>
              {webhook.failureCause}
            </Text>
            <Text size="sm">A restart continues at the first message that was not delivered.</Text>
            <Button
              mt="xs"
              size="xs"
              loading={restart.isPending}
              onClick={() => restart.mutate({ id: subscription.id })}
            >
              Restart
            </Button>
          </Alert>
        )}
        <Details
          items={[
            [
              "State",
              <Status key="state" tone={tone}>
                {label}
              </Status>,
            ],
            ["Callback URL", textAt(settings, "entrypointConfiguration", "callbackUrl")],
            ["Channel", textAt(settings, "channel")],
          ]}
        />
        {isOpen(subscription) && (
          <Group gap="xs">
            <Button variant="default" onClick={() => setDialog("settings")}>
              Edit settings
            </Button>
            <Button variant="default" onClick={() => setDialog("rotate")}>
              Rotate the signing secret
            </Button>
            <Button variant="default" loading={toggle.isPending} onClick={() => toggle.mutate({ id: subscription.id })}>
              {toggleLabel}
            </Button>
          </Group>
        )}
      </Section>
      {subscription.status === SubscriptionStatus.ACCEPTED && <Deliveries id={subscription.id} />}
      {dialog === "settings" && <SettingsDialog {...props} settings={settings} method={updateSubscription} />}
      {dialog === "rotate" && <RotateDialog {...props} method={rotateSigningSecret} />}
    </>
  );
}

function Deliveries({ id }: { id: string }): ReactNode {
  const query = useRead(listDeliveries, { id }, { refetchInterval: POLL_MS });
  return (
    <Section title="Recent deliveries" description="Up to 50 attempts.">
      <QueryState query={query}>
        {({ deliveries }) => (
          <DataTable
            label="Recent deliveries"
            rows={deliveries?.attempts ?? []}
            rowKey={({ webhookId, attempt, startedMs }) => `${webhookId}/${attempt}/${startedMs}`}
            columns={DELIVERY_COLUMNS}
            empty={<Empty title="No recent deliveries" description="Attempts appear here as messages arrive." />}
          />
        )}
      </QueryState>
    </Section>
  );
}
