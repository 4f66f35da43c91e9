import { MemberKind, MemberService, type Membership } from "@admin/member_pb";
import { UserService } from "@admin/user_pb";
import { Autocomplete, Checkbox, Group, NativeSelect, SimpleGrid, Text } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useRead, useWrite } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { FormDialog } from "@/ui/dialogs";
import { useGrantableRoles, useManifests } from "./resources";
import type { ResolvedTarget } from "./target";

interface Member {
  kind: MemberKind;
  name: string;
}

export const NO_MEMBER: Member = { kind: MemberKind.USER, name: "" };
const KINDS = [
  { value: String(MemberKind.USER), label: "User" },
  { value: String(MemberKind.GROUP), label: "Group" },
];

interface InputProps {
  value: Member;
  allowsGroups: boolean;
  error?: string;
  onChange(member: Member): void;
}

/** Suggests the names that the caller may list, and accepts any other. */
export function MemberInput({ value, allowsGroups, error, onChange }: InputProps): ReactNode {
  const enabled = useRights("organization").may("USER", "R");
  const users = useRead(UserService.method.listUsers, { pageSize: 500 }, { enabled }).data?.users;
  const groups = useManifests("user-group").data;
  const known = (value.kind === MemberKind.GROUP ? groups : users) ?? [];
  return (
    <Group gap="xs" align="flex-start" wrap="nowrap">
      {allowsGroups && (
        <NativeSelect
          label="Kind"
          w={110}
          data={KINDS}
          value={value.kind}
          onChange={(event) => onChange({ kind: Number(event.currentTarget.value), name: "" })}
        />
      )}
      <Autocomplete
        data-autofocus
        required
        label="Name"
        flex={1}
        limit={8}
        openOnFocus={false}
        error={error}
        data={known.map(({ name }) => name)}
        value={value.name}
        onChange={(name) => onChange({ ...value, name })}
      />
    </Group>
  );
}

interface Props extends ResolvedTarget {
  onClose(): void;
}

/** Changes the roles of `edited`, or else adds a member who is not among `existing`. */
export function MemberDialog({
  target,
  scope,
  edited,
  existing,
  onClose,
}: Props & { edited?: Membership; existing: Membership[] }): ReactNode {
  const [member, setMember] = useState(edited?.member ?? NO_MEMBER);
  const [roles, setRoles] = useState(edited?.roles ?? (scope ? ["USER"] : []));
  const grantable = useGrantableRoles(scope);
  const success = edited ? "Roles changed" : "Member added";
  const write = useWrite(MemberService.method.putMember, { success, onSuccess: onClose, inlineError: true });
  const name = member.name.trim().toLowerCase();
  const isListed = !edited && existing.some((one) => one.member?.kind === member.kind && one.member.name === name);
  return (
    <FormDialog
      title={edited ? `Roles of ${name}` : "Add a member"}
      action={edited ? "Save" : "Add"}
      write={write}
      isDisabled={isListed || (scope !== undefined && roles.length === 0)}
      onSubmit={() => write.mutate({ target, member: { kind: member.kind, name }, roles })}
      onClose={onClose}
    >
      {!edited && (
        <MemberInput
          value={member}
          allowsGroups={scope !== undefined}
          error={isListed ? "Already a member" : undefined}
          onChange={setMember}
        />
      )}
      {scope && (
        <Checkbox.Group
          label="Roles"
          description="The member has the permissions of all chosen roles."
          value={roles}
          onChange={setRoles}
        >
          <SimpleGrid cols={2} spacing="xs" mt="xs">
            {grantable.map((role) => (
              <Checkbox key={role} value={role} label={role} style={{ overflowWrap: "anywhere" }} />
            ))}
          </SimpleGrid>
        </Checkbox.Group>
      )}
      {!scope && (
        <Checkbox
          label="Lead"
          description="A lead adds and removes the other members."
          checked={roles.includes("LEAD")}
          onChange={(event) => setRoles(event.currentTarget.checked ? ["LEAD"] : [])}
        />
      )}
    </FormDialog>
  );
}

export function TransferDialog({ target, scope, onClose }: Props): ReactNode {
  const [member, setMember] = useState(NO_MEMBER);
  const [previousOwnerRole, setRole] = useState("OWNER");
  const roles = useGrantableRoles(scope);
  const write = useWrite(MemberService.method.transferOwnership, {
    success: "Ownership transferred",
    onSuccess: onClose,
    inlineError: true,
  });
  return (
    <FormDialog
      title="Transfer ownership"
      action="Transfer"
      write={write}
      onSubmit={() => write.mutate({ target, member: { ...member, name: member.name.trim() }, previousOwnerRole })}
      onClose={onClose}
    >
      <Text size="sm">The new primary owner has every permission, and can transfer the ownership again.</Text>
      <MemberInput value={member} allowsGroups onChange={setMember} />
      <NativeSelect
        label="Role of the previous owner"
        data={roles}
        value={previousOwnerRole}
        onChange={(event) => setRole(event.currentTarget.value)}
      />
    </FormDialog>
  );
}
