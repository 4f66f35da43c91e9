import { SubscriptionStatus, type Webhook as WebhookState } from "@admin/subscription_pb";
import { WebhookService } from "@admin/webhook_pb";
import { Alert, Code, Group, Text } from "@mantine/core";
import { IconAlertTriangle } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { useRead, useWrite } from "@/client/calls";
import { parseObject, textAt } from "@/editor/json";
import type { WebhookAttempt } from "@/gen/tidegate/report/v1/webhooks_pb";
import { ActionButton } from "@/ui/ActionButton";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { useUrlState } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { Details, NONE, Status, Time, type Tone } from "@/ui/values";
import { RowActions } from "./RowActions";
import { hasFailed, isOpen, isStopped, type SubscriptionContext } from "./states";
import { ReplayDialog, RotateDialog, SettingsDialog, SkipDialog } from "./WebhookDialogs";

const POLL_MS = 2_000;

export function Webhook({ subscription, webhook, denied }: SubscriptionContext & { webhook: WebhookState }): ReactNode {
  const [{ dialog }, update] = useUrlState({ dialog: "" });
  const restart = useWrite(WebhookService.method.restartWebhook, { success: "Webhook restarted" });
  const stop = useWrite(WebhookService.method.stopWebhook, { success: "Webhook stopped" });
  const start = useWrite(WebhookService.method.startWebhook, { success: "Webhook started" });
  const [toggle, toggleLabel] = isStopped(subscription) ? [start, "Start deliveries"] : [stop, "Stop deliveries"];
  const settings = parseObject(webhook.consumerConfiguration);
  const props = { subscription, onClose: () => update({ dialog: "" }, { replace: true }) };
  const action = (label: string, name: string) => ({
    label,
    denied: denied("U"),
    onClick: () => update({ dialog: name }),
  });
  const state = (): [Tone, string] => {
    if (hasFailed(subscription)) return ["error", "Failed"];
    if (isStopped(subscription)) return ["warning", "Stopped"];
    if (subscription.status !== SubscriptionStatus.ACCEPTED) return ["off", "Not delivering"];
    return webhook.edgeId ? ["ok", "Delivering"] : ["pending", "Waiting for an edge"];
  };
  const [tone, label] = state();
  return (
    <>
      <Section
        title="Webhook"
        actions={
          isOpen(subscription) && (
            <>
              <ActionButton variant="default" denied={denied("U")} onClick={() => update({ dialog: "settings" })}>
                Edit settings
              </ActionButton>
              <RowActions
                name="the webhook"
                more={[
                  { label: toggleLabel, denied: denied("U"), onClick: () => toggle.mutate({ id: subscription.id }) },
                  action("Replay messages", "replay"),
                  action("Rotate the signing secret", "rotate"),
                ]}
              />
            </>
          )
        }
      >
        {hasFailed(subscription) && (
          <Alert color="red" icon={<IconAlertTriangle />} title="Deliveries have stopped">
            <Group justify="space-between" wrap="nowrap" align="flex-end">
              <div>
                <Text size="sm" fw={500} style={{ overflowWrap: "anywhere" }}>
                  {webhook.failureCause}
                </Text>
                <Text size="sm">A restart continues at the first unacknowledged message.</Text>
              </div>
              {webhook.failurePosition && (
                <ActionButton
                  flex="none"
                  ml="auto"
                  variant="default"
                  denied={denied("U")}
                  onClick={() => update({ dialog: "skip" })}
                >
                  Skip the message
                </ActionButton>
              )}
              <ActionButton
                flex="none"
                denied={denied("U")}
                loading={restart.isPending}
                onClick={() => restart.mutate({ id: subscription.id })}
              >
                Restart
              </ActionButton>
            </Group>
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
            ["Edge", webhook.edgeId],
          ]}
        />
      </Section>
      {isOpen(subscription) && <Deliveries id={subscription.id} />}
      {dialog === "settings" && <SettingsDialog {...props} settings={settings} />}
      {dialog === "skip" && <SkipDialog {...props} />}
      {dialog === "replay" && <ReplayDialog {...props} />}
      {dialog === "rotate" && <RotateDialog {...props} />}
    </>
  );
}

const OUTCOMES: Record<string, [Tone, string]> = {
  delivered: ["ok", "Delivered"],
  retried: ["pending", "Retried"],
  "dead-lettered": ["warning", "Dead letter"],
  skipped: ["warning", "Skipped"],
  failed: ["error", "Failed"],
};

function Outcome({ outcome }: WebhookAttempt): ReactNode {
  const [tone, label] = OUTCOMES[outcome] ?? ["off", outcome];
  return <Status tone={tone}>{label}</Status>;
}

export const DELIVERY_COLUMNS: Column<WebhookAttempt>[] = [
  { title: "Time", cell: ({ startedMs }) => <Time ms={startedMs} /> },
  { title: "Outcome", cell: Outcome },
  { title: "Response", cell: ({ status, error }) => status || error || NONE },
  {
    title: "Body",
    cell: ({ response }) => (response ? <Code style={{ overflowWrap: "anywhere" }}>{response}</Code> : NONE),
  },
  { title: "Attempt", cell: ({ attempt }) => attempt, align: "right" },
  { title: "Duration", cell: ({ durationMs }) => `${durationMs.toLocaleString()} ms`, align: "right" },
  { title: "Message ID", cell: ({ webhookId }) => <Code style={{ overflowWrap: "anywhere" }}>{webhookId}</Code> },
];

function Deliveries({ id }: { id: string }): ReactNode {
  const query = useRead(WebhookService.method.listDeliveries, { id }, { refetchInterval: POLL_MS });
  return (
    <Section title="Recent deliveries" description="The last 50 attempts, which the delivering edge keeps in memory.">
      <QueryState query={query}>
        {({ deliveries, edgeId }) => (
          <>
            {deliveries?.outage && (
              <Alert color="yellow" title="The edge is retrying after an outage">
                {deliveries.outage}
              </Alert>
            )}
            <Details items={[["Backlog", edgeId && `${(deliveries?.backlog ?? 0n).toLocaleString()} messages`]]} />
            <DataTable
              label="Recent deliveries"
              rows={deliveries?.attempts ?? []}
              rowKey={({ webhookId, attempt, startedMs }) => `${webhookId}/${attempt}/${startedMs}`}
              columns={DELIVERY_COLUMNS}
              empty={
                <Empty
                  title="No recent deliveries"
                  description={
                    edgeId
                      ? "Attempts appear here as messages arrive."
                      : "No edge delivers this subscription at present."
                  }
                />
              }
            />
          </>
        )}
      </QueryState>
    </Section>
  );
}
