import { BroadcastChannel, BroadcastService } from "@admin/broadcast_pb";
import { Checkbox, Group, NativeSelect, Stack, Text, Textarea, TextInput } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useRead, useWrite } from "@/client/calls";
import { counted } from "@/screens/cluster/format";
import { useGrantableRoles } from "@/screens/members/resources";
import { ActionButton } from "@/ui/ActionButton";
import { ErrorAlert } from "@/ui/QueryState";

const CHANNELS = [
  { value: String(BroadcastChannel.PORTAL), label: "Inbox in the portal and the console" },
  { value: String(BroadcastChannel.EMAIL), label: "E-mail" },
  { value: String(BroadcastChannel.WEBHOOK), label: "Webhook" },
];

/** Reads lines such as `Name: value`. The node rejects what is not a header. */
function parseHeaders(text: string): Record<string, string> {
  const lines = text.split("\n").filter((line) => line.trim());
  return Object.fromEntries(
    lines.map((line) => {
      const [name = "", ...value] = line.split(":");
      return [name.trim(), value.join(":").trim()];
    }),
  );
}

/** Sends a broadcast from the API with the ID `api`, or else from the environment. */
export function BroadcastForm({ api, denied }: { api?: string; denied: string | undefined }): ReactNode {
  const method = api ? BroadcastService.method.sendApiBroadcast : BroadcastService.method.sendEnvironmentBroadcast;
  const [[channel, setChannel], [roles, setRoles]] = [useState(BroadcastChannel.PORTAL), useState<string[]>([])];
  const [values, setValues] = useState({ title: "", text: "", url: "", headers: "" });
  const field = (name: keyof typeof values) => ({
    value: values[name],
    onChange: (event: { currentTarget: { value: string } }) =>
      setValues({ ...values, [name]: event.currentTarget.value }),
  });
  const isWebhook = channel === BroadcastChannel.WEBHOOK;
  const known = useGrantableRoles(api ? "APPLICATION" : "ENVIRONMENT");
  const count = useRead(method, { api, channel, roles, title: "-", dryRun: true }, { enabled: !isWebhook && !denied });
  const send = useWrite(method, {
    success: ({ recipients }) => `Sent to ${isWebhook ? "the webhook" : counted(recipients, "recipient")}`,
    inlineError: true,
    onSuccess: () => setValues({ ...values, title: "", text: "" }),
  });
  const submit = () => {
    const destination = isWebhook ? { url: values.url, headers: parseHeaders(values.headers) } : { roles };
    send.mutate({ api, channel, title: values.title, text: values.text, ...destination });
  };
  const isEmpty = !values.title.trim() && !values.text.trim();
  return (
    <Stack maw={720}>
      <NativeSelect
        label="Channel"
        data={CHANNELS}
        value={channel}
        onChange={(event) => setChannel(Number(event.currentTarget.value))}
      />
      {isWebhook ? (
        <>
          <TextInput label="URL" placeholder="https://example.org/messages" required {...field("url")} />
          <Textarea label="Headers" description="One per line, as Name: value" rows={2} {...field("headers")} />
        </>
      ) : (
        <Checkbox.Group
          label="Roles"
          description="If none is chosen, all members get it."
          value={roles}
          onChange={setRoles}
        >
          <Group mt="xs">
            {(api ? ["PRIMARY_OWNER", ...known] : known).map((role) => (
              <Checkbox key={role} value={role} label={role} />
            ))}
          </Group>
        </Checkbox.Group>
      )}
      <TextInput
        label="Title"
        description={isWebhook && "With a title the body is a JSON event; without one it is the text."}
        maxLength={200}
        {...field("title")}
      />
      <Textarea label="Text" description="Plain text" rows={8} maxLength={4000} {...field("text")} />
      <ErrorAlert error={send.error ?? (isWebhook ? undefined : count.error)} />
      <Group>
        <ActionButton
          denied={denied ?? (isEmpty && "Needs a title or a text")}
          loading={send.isPending}
          onClick={submit}
        >
          Send
        </ActionButton>
        {!isWebhook && count.data && (
          <Text size="sm" c="dimmed">
            {counted(count.data.recipients, "recipient")}, not counting you
          </Text>
        )}
      </Group>
    </Stack>
  );
}
