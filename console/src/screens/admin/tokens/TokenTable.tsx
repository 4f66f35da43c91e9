import { Role, type Token, TokenService } from "@admin/token_pb";
import { Badge, Group, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { useRead, useWrite } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { counted } from "@/screens/cluster/format";
import { ActionButton } from "@/ui/ActionButton";
import { type Column, DataTable, Pager } from "@/ui/DataTable";
import { confirm } from "@/ui/dialogs";
import { Empty } from "@/ui/Empty";
import { useUrlState } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { Status, Time } from "@/ui/values";

const PAGE_SIZE = 50;
const ROLES: Record<number, string> = {
  [Role.ADMIN]: "Admin",
  [Role.VIEWER]: "Viewer",
  [Role.EDGE]: "Edge join",
  [Role.NODE]: "Node join",
};

function grant({ user, role, usesLeft, tags }: Token): string {
  const parts = [
    user ? `User ${user}` : ROLES[role],
    usesLeft !== undefined && `${counted(usesLeft, "use")} left`,
    tags.length > 0 && `tags ${tags.join(" ")}`,
  ];
  return parts.filter(Boolean).join(", ");
}

function expiry({ expiresMs }: Token): ReactNode {
  if (!expiresMs) return "Never";
  return expiresMs < Date.now() ? <Status tone="off">Expired</Status> : <Time ms={expiresMs} />;
}

/** Lists the tokens that the caller sees, newest first. */
export function TokenTable({
  filter,
  isOfOneUser,
}: {
  filter(token: Token): boolean;
  isOfOneUser?: boolean;
}): ReactNode {
  const [query, rights] = [useRead(TokenService.method.listTokens, {}), useRights("organization")];
  const caller = useRead(TokenService.method.whoAmI, {}).data;
  const [{ page: asked }, update] = useUrlState({ page: "1" });
  const revoke = useWrite(TokenService.method.revokeToken, { success: "Token revoked" });
  const denied = ({ user }: Token) => {
    if (!user) return !rights.isAdmin && "Needs an administrator";
    return user !== caller?.user && rights.denied("USER_TOKEN", "D");
  };
  const askToRevoke = ({ id, name, isSession, usesLeft }: Token) =>
    confirm({
      title: isSession ? "End this session?" : `Revoke ${name}?`,
      message: [
        usesLeft === undefined
          ? "Calls with it are rejected at once."
          : "Nothing more can join with it. What has joined stays.",
        id === caller?.tokenId ? " You are logged in with it." : "",
      ].join(""),
      action: "Revoke",
      typed: isSession ? undefined : name,
      onConfirm: () => revoke.mutate({ id }),
    });
  const columns: Column<Token>[] = [
    {
      title: "Name",
      cell: ({ id, name, isSession }) => (
        <Group gap="2px 8px" miw={110} style={{ overflowWrap: "anywhere" }}>
          {isSession ? "Login session" : name}
          {id === caller?.tokenId && <Badge>This session</Badge>}
        </Group>
      ),
    },
    ...(isOfOneUser ? [] : [{ title: "Rights", cell: grant }]),
    {
      title: "ID",
      cell: ({ id }) => (
        <Text size="xs" ff="monospace">
          {id}
        </Text>
      ),
    },
    { title: "Created", cell: ({ createdMs }) => <Time ms={createdMs} /> },
    { title: "Expires", cell: expiry },
    {
      title: "",
      cell: (token) => (
        <ActionButton
          variant="subtle"
          size="compact-sm"
          color="red"
          aria-label={`Revoke ${token.name}`}
          denied={denied(token)}
          onClick={() => askToRevoke(token)}
        >
          Revoke
        </ActionButton>
      ),
    },
  ];
  return (
    <QueryState query={query}>
      {({ tokens }) => {
        const rows = tokens.filter(filter).sort((a, b) => Number(b.createdMs - a.createdMs));
        const page = Math.max(1, Math.min(Number.parseInt(asked, 10) || 1, Math.ceil(rows.length / PAGE_SIZE)));
        return (
          <>
            <DataTable
              label="Tokens"
              rows={rows.slice((page - 1) * PAGE_SIZE, page * PAGE_SIZE)}
              rowKey={({ id }) => id}
              columns={columns}
              empty={
                <Empty
                  title="No tokens"
                  description="Create one to use the command line or the admin API from a program."
                />
              }
            />
            {rows.length > PAGE_SIZE && (
              <Pager
                page={page}
                size={PAGE_SIZE}
                total={rows.length}
                onChange={(next) => update({ page: String(next) })}
              />
            )}
          </>
        );
      }}
    </QueryState>
  );
}
