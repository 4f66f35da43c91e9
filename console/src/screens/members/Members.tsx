import { MemberKind, MemberService, type Membership } from "@admin/member_pb";
import { Anchor, Group, Text } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { usePages, useWrite } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { ActionButton } from "@/ui/ActionButton";
import { type Column, DataTable, LoadMore } from "@/ui/DataTable";
import { confirm } from "@/ui/dialogs";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { Tags } from "@/ui/values";
import { MemberDialog, TransferDialog } from "./MemberDialogs";
import { type MemberTarget, useTarget } from "./target";

const KINDS: Record<number, string> = {
  [MemberKind.USER]: "User",
  [MemberKind.GROUP]: "Group",
  [MemberKind.ADMINISTRATOR]: "Admin token",
};

interface Props {
  target: MemberTarget;
  title?: string;
  description?: string;
}

/** A section that lists and changes the members of a target. */
export function Members({ target: named, title = "Members", description }: Props): ReactNode {
  const resolved = useTarget(named);
  const { target, scope, isOwned, denied } = resolved;
  const query = usePages(MemberService.method.listMembers, { target }, (page) => page.memberships);
  const remove = useWrite(MemberService.method.removeMember, { success: "Member removed" });
  const [dialog, setDialog] = useState<"add" | "transfer" | Membership>();
  const close = () => setDialog(undefined);
  const askToRemove = ({ member }: Membership) =>
    confirm({
      title: `Remove ${member?.name}?`,
      message: "They lose the rights of this membership at once.",
      action: "Remove",
      onConfirm: () => remove.mutate({ target, member }),
    });
  const actions = (row: Membership) =>
    !row.roles.includes("PRIMARY_OWNER") && (
      <Group gap={4} justify="flex-end" wrap="nowrap">
        <ActionButton
          variant="subtle"
          size="compact-sm"
          aria-label={`Change roles of ${row.member?.name}`}
          denied={denied("U")}
          onClick={() => setDialog(row)}
        >
          Change roles
        </ActionButton>
        <ActionButton
          variant="subtle"
          size="compact-sm"
          color="red"
          aria-label={`Remove ${row.member?.name}`}
          denied={denied("D")}
          onClick={() => askToRemove(row)}
        >
          Remove
        </ActionButton>
      </Group>
    );
  const columns: Column<Membership>[] = [
    { title: "Name", cell: (row) => <MemberName {...row} />, width: "30%" },
    { title: "Kind", cell: ({ member }) => KINDS[member?.kind ?? 0], width: "15%" },
    { title: "Roles", cell: (row) => <Roles {...row} /> },
    { title: "", cell: actions },
  ];
  return (
    <Section
      title={title}
      description={description}
      actions={
        <>
          {isOwned && (
            <ActionButton variant="default" denied={denied("transfer")} onClick={() => setDialog("transfer")}>
              Transfer ownership
            </ActionButton>
          )}
          <ActionButton variant={isOwned ? "filled" : "default"} denied={denied("C")} onClick={() => setDialog("add")}>
            Add member
          </ActionButton>
        </>
      }
    >
      <QueryState query={query}>
        {(rows) => (
          <DataTable
            label={title}
            rows={rows}
            rowKey={({ member }) => `${member?.kind}/${member?.name}`}
            columns={columns}
            empty={
              <Empty
                title="No members"
                description={
                  scope
                    ? "Add a user or a group to give them roles here."
                    : "Add a user to give them the roles of this group."
                }
              />
            }
          />
        )}
      </QueryState>
      <LoadMore query={query} />
      {dialog === "transfer" && <TransferDialog {...resolved} onClose={close} />}
      {dialog && dialog !== "transfer" && (
        <MemberDialog
          {...resolved}
          edited={dialog === "add" ? undefined : dialog}
          existing={query.data ?? []}
          onClose={close}
        />
      )}
    </Section>
  );
}

function MemberName({ member }: Membership): ReactNode {
  const [path, mayOpen] = [usePaths(), useRights("organization").may("USER", "R")];
  if (!member) return null;
  return (
    <Group gap="0 8px">
      {mayOpen && member.kind !== MemberKind.ADMINISTRATOR ? (
        <Anchor
          component={Link}
          to={path(member.kind === MemberKind.GROUP ? "groups" : "users", member.name)}
          size="sm"
          fw={500}
        >
          {member.name}
        </Anchor>
      ) : (
        member.name
      )}
      {member.displayName.toLowerCase() !== member.name && (
        <Text size="sm" c="dimmed">
          {member.displayName}
        </Text>
      )}
    </Group>
  );
}

export function Roles({ roles, confinedBy, isMapped }: Membership): ReactNode {
  const notes = [
    confinedBy.length > 0 && `confined by ${confinedBy.join(", ")}`,
    isMapped && "from the OpenID provider",
  ];
  return (
    <Group gap="xs">
      <Tags tags={roles} />
      <Text size="xs" c="dimmed">
        {notes.filter(Boolean).join("; ")}
      </Text>
    </Group>
  );
}
