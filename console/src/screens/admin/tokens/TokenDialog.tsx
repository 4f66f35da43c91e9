import { type CreateTokenResponse, Role, TokenService } from "@admin/token_pb";
import { Alert, Button, Checkbox, Group, Modal, NativeSelect, SimpleGrid, Stack, Text, TextInput } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useEnvironment, useWrite } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { session } from "@/client/session";
import { FormDialog } from "@/ui/dialogs";
import { Copyable, download } from "@/ui/values";
import { entered } from "../forms";

const [HOUR, DAY] = [3600, 86_400];
const LIFETIMES = [
  ["1 hour", HOUR],
  ["1 day", DAY],
  ["7 days", 7 * DAY],
  ["30 days", 30 * DAY],
  ["90 days", 90 * DAY],
  ["1 year", 365 * DAY],
  ["Never", 0],
] as const;

const KINDS = [
  { value: "personal", label: "Personal", role: Role.UNSPECIFIED, effect: "Acts as you, with your rights." },
  {
    value: "service",
    label: "Service",
    role: Role.UNSPECIFIED,
    effect: "Acts as another user, such as the account of a pipeline.",
  },
  {
    value: "viewer",
    label: "Viewer",
    role: Role.VIEWER,
    effect: "Reads everything, also unencrypted passwords in definitions.",
  },
  { value: "admin", label: "Admin", role: Role.ADMIN, effect: "Changes everything, in every environment." },
  { value: "edge", label: "Edge join", role: Role.EDGE, effect: "Lets edges join, and nothing else." },
];

interface Props {
  /** The user whose token it is. Without one, the dialog offers every kind that the caller may create. */
  user?: string;
  /** The kind that is chosen first. */
  kind?: string;
  onClose(): void;
}

export function TokenDialog({ user, kind: first, onClose }: Props): ReactNode {
  const [rights, caller] = [useRights("organization"), session.use().current?.user];
  const [chosen, setChosen] = useState(first);
  const write = useWrite(TokenService.method.createToken, { inlineError: true });
  const allowed: Record<string, boolean> = { personal: Boolean(caller), service: rights.may("USER_TOKEN", "C") };
  const kinds = user ? [] : KINDS.filter(({ value }) => allowed[value] ?? rights.isAdmin);
  const kind = kinds.find(({ value }) => value === chosen) ?? kinds[0];
  const isJoin = kind?.role === Role.EDGE;
  const submit = (values: FormData) =>
    write.mutate({
      name: entered(values, "name").trim(),
      role: kind?.role,
      user: user ?? entered(values, "user").trim(),
      ttlSeconds: BigInt(entered(values, "lifetime")),
      tags: entered(values, "tags")
        .split(/[\s,]+/)
        .filter(Boolean),
      region: entered(values, "region").trim(),
      uses: Number(entered(values, "uses")),
      relays: values.has("relays"),
    });
  if (write.data) return <Secret created={write.data} onClose={onClose} />;
  // A join token always expires.
  const lifetimes = LIFETIMES.filter(([, seconds]) => seconds > 0 || !isJoin).map(([label, seconds]) => ({
    label,
    value: String(seconds),
  }));
  return (
    <FormDialog
      title={user ? `New token of ${user}` : "New token"}
      action="Create"
      write={write}
      onSubmit={submit}
      onClose={onClose}
    >
      {kinds.length > 1 && (
        <NativeSelect
          label="Kind"
          description={kind?.effect}
          data={kinds.map(({ value, label }) => ({ value, label }))}
          value={kind?.value}
          onChange={(event) => setChosen(event.currentTarget.value)}
        />
      )}
      <TextInput data-autofocus required name="name" label="Name" maxLength={128} autoComplete="off" />
      {kind?.value === "service" && <TextInput required name="user" label="User" autoComplete="off" />}
      <NativeSelect
        key={String(isJoin)}
        name="lifetime"
        label="Expires after"
        data={lifetimes}
        defaultValue={isJoin ? HOUR : 90 * DAY}
      />
      {isJoin && <JoinInputs />}
    </FormDialog>
  );
}

function JoinInputs(): ReactNode {
  return (
    <>
      <TextInput
        name="tags"
        label="Sharding tags"
        description="Those that its edges may claim, separated by commas."
        placeholder="Any"
      />
      <SimpleGrid cols={2}>
        <TextInput name="region" label="Region" placeholder="Set by the edge" maxLength={64} />
        <TextInput required name="uses" type="number" label="Number of edges" min={1} max={100_000} defaultValue={1} />
      </SimpleGrid>
      <Checkbox name="relays" label="Its edges may relay for others" />
      <Text size="sm" c="dimmed">
        Its edges serve the environment {useEnvironment()}.
      </Text>
    </>
  );
}

function Secret({
  created: { secret, bundle },
  onClose,
}: {
  created: CreateTokenResponse;
  onClose(): void;
}): ReactNode {
  return (
    <Modal opened title="Token created" size="lg" onClose={onClose} closeOnClickOutside={false}>
      <Stack>
        <Alert color="yellow">Keep it now: it is not shown again.</Alert>
        {bundle ? (
          <>
            <Copyable label="join bundle" value={bundle} />
            <Text size="sm">Download the bundle, and start the edge with it:</Text>
            <Copyable label="command" value="tidegate-edge --join edge.join --edge-id NAME --data-dir DIR" />
          </>
        ) : (
          <Copyable label="token" value={secret} />
        )}
        <Group justify="flex-end" gap="xs">
          <Button variant="default" onClick={() => download(bundle ? "edge.join" : "tidegate.token", bundle || secret)}>
            Download
          </Button>
          <Button onClick={onClose}>Done</Button>
        </Group>
      </Stack>
    </Modal>
  );
}
