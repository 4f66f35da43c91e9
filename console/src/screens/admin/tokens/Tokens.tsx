import { Role, type Token } from "@admin/token_pb";
import { Group, NativeSelect, Paper, Stack } from "@mantine/core";
import type { ReactNode } from "react";
import { useRights } from "@/client/permissions";
import { session } from "@/client/session";
import { ActionButton } from "@/ui/ActionButton";
import { SearchInput } from "@/ui/DataTable";
import { Page } from "@/ui/Page";
import { useUrlState } from "@/ui/paths";
import { contains } from "../forms";
import { TokenDialog } from "./TokenDialog";
import { TokenTable } from "./TokenTable";

const FILTERS: { value: string; label: string; matches(token: Token): boolean }[] = [
  { value: "", label: "All tokens", matches: ({ isSession }) => !isSession },
  { value: "user", label: "Tokens of users", matches: ({ isSession, user }) => !isSession && user !== "" },
  {
    value: "role",
    label: "Admin and viewer tokens",
    matches: ({ isSession, role }) => !isSession && [Role.ADMIN, Role.VIEWER].includes(role),
  },
  { value: "join", label: "Join tokens", matches: ({ role }) => [Role.EDGE, Role.NODE].includes(role) },
  { value: "session", label: "Login sessions", matches: ({ isSession }) => isSession },
];

export function Component(): ReactNode {
  const [{ q, kind, new: creating }, update] = useUrlState({ q: "", kind: "", new: "" });
  const [rights, user] = [useRights("organization"), session.use().current?.user];
  const filter = (token: Token) =>
    (FILTERS.find(({ value }) => value === kind)?.matches(token) ?? true) &&
    contains(q, token.name, token.user, token.id);
  return (
    <Page
      title="Tokens"
      description="Credentials for the command line, programs and new edges."
      actions={
        <ActionButton
          denied={!user && !rights.isAdmin && "Needs a user or an administrator"}
          onClick={() => update({ new: "token" }, { replace: true })}
        >
          New token
        </ActionButton>
      }
    >
      <Paper withBorder p="md">
        <Stack gap="sm">
          <Group gap="xs">
            <SearchInput
              label="Search names, users and IDs"
              value={q}
              onChange={(text) => update({ q: text }, { replace: true })}
            />
            <NativeSelect
              aria-label="Show"
              data={FILTERS.map(({ value, label }) => ({ value, label }))}
              value={kind}
              onChange={(event) => update({ kind: event.currentTarget.value })}
            />
          </Group>
          <TokenTable filter={filter} />
        </Stack>
      </Paper>
      {creating && rights.isLoaded && (
        <TokenDialog kind={creating} onClose={() => update({ new: "" }, { replace: true })} />
      )}
    </Page>
  );
}
