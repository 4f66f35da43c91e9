import { TargetKind } from "@admin/member_pb";
import { type OffboardUserResponse, UserService } from "@admin/user_pb";
import { Text } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useRead, useWrite } from "@/client/calls";
import { MemberInput, NO_MEMBER } from "@/screens/members/MemberDialogs";
import { DataTable } from "@/ui/DataTable";
import { FormDialog } from "@/ui/dialogs";
import { Empty } from "@/ui/Empty";
import { QueryState } from "@/ui/QueryState";
import { NONE } from "@/ui/values";

const OWNED: Record<number, string> = {
  [TargetKind.API]: "API",
  [TargetKind.APPLICATION]: "Application",
  [TargetKind.SHARED_POLICY_GROUP]: "Policy group",
  [TargetKind.DICTIONARY]: "Dictionary",
};

interface Row {
  id: string;
  name: string;
  environment?: string;
  noun: string;
  action: string;
}

function rowsOf({ owned, tokens, notifiers }: OffboardUserResponse): Row[] {
  return [
    ...owned.map((one) => ({ ...one, noun: OWNED[one.kind] ?? "", action: "Transfer" })),
    ...tokens.map(({ id, name, isSession }) => ({ id, name, noun: isSession ? "Session" : "Token", action: "Revoke" })),
    ...notifiers.map((one) => ({ ...one, noun: "Notifier", action: "Suspend" })),
  ];
}

/** Shows all that a user has, and ends their access. */
export function OffboardDialog({ user, onClose }: { user: string; onClose(): void }): ReactNode {
  const query = useRead(UserService.method.offboardUser, { user, dryRun: true });
  const [successor, setSuccessor] = useState(NO_MEMBER);
  const write = useWrite(UserService.method.offboardUser, {
    success: `${user} off-boarded`,
    inlineError: true,
    onSuccess: onClose,
  });
  const isOwner = Boolean(query.data?.owned.length);
  const submit = () =>
    write.mutate({ user, successor: isOwner ? { ...successor, name: successor.name.trim() } : undefined });
  return (
    <FormDialog
      title={`Off-board ${user}`}
      action="Off-board"
      write={write}
      isDisabled={!query.data}
      onSubmit={submit}
      onClose={onClose}
    >
      <Text size="sm">This disables the account, in one step with the actions below.</Text>
      <QueryState query={query}>
        {(held) => (
          <DataTable
            label="What the user has"
            rows={rowsOf(held)}
            rowKey={({ noun, environment, id }) => `${noun}/${environment}/${id}`}
            columns={[
              { title: "Name", cell: ({ name }) => name },
              { title: "Kind", cell: ({ noun }) => noun },
              { title: "Environment", cell: ({ environment }) => environment || NONE },
              { title: "Action", cell: ({ action }) => action },
            ]}
            empty={<Empty title="Nothing" description="The user owns nothing, and has no token or notifier." />}
          />
        )}
      </QueryState>
      {isOwner && (
        <>
          <Text size="sm">Choose the new primary owner.</Text>
          <MemberInput value={successor} allowsGroups onChange={setSuccessor} />
        </>
      )}
    </FormDialog>
  );
}
