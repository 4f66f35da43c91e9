import { type MemberKind, MemberService, MembershipSchema, type Target, TargetKind } from "@admin/member_pb";
import { create } from "@bufbuild/protobuf";
import { type ReactNode, useState } from "react";
import { useEnvironment, usePages } from "@/client/calls";
import { ActionButton } from "@/ui/ActionButton";
import { DataTable, LoadMore } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { QueryState } from "@/ui/QueryState";
import { NONE } from "@/ui/values";
import { MemberDialog } from "./MemberDialogs";
import { Roles } from "./Members";
import { useTarget } from "./target";

/** Returns the kind of a target, its name, and the page that lists its members. */
function describe({ kind, id, name, environment }: Target): [string, string, string[]] {
  switch (kind) {
    case TargetKind.API:
      return ["API", name || id, ["apis", id, "members"]];
    case TargetKind.APPLICATION:
      return ["Application", name || id, ["applications", id]];
    case TargetKind.SHARED_POLICY_GROUP:
      return ["Policy group", name || id, ["policy-groups", id]];
    case TargetKind.DICTIONARY:
      return ["Dictionary", name || id, ["dictionaries", id]];
    case TargetKind.GROUP:
      return ["Group", name || id, ["groups", id]];
    case TargetKind.ALL_APIS:
      return ["API", "All APIs", ["environments"]];
    case TargetKind.ENVIRONMENT:
      return ["Environment", environment, ["environments"]];
    default:
      return ["Organisation", "Organisation", ["environments"]];
  }
}

/** A section that lists where a user or group is a member. */
export function Memberships({ kind, name }: { kind: MemberKind; name: string }): ReactNode {
  const current = useEnvironment();
  const query = usePages(MemberService.method.listMembers, { member: { kind, name } }, (page) =>
    page.memberships.flatMap((membership) => {
      if (!membership.target) return [];
      const { environment } = membership.target;
      const [noun, label, segments] = describe(membership.target);
      const to = `/${[environment || current, ...segments].map(encodeURIComponent).join("/")}`;
      return [{ membership, environment, noun, label, to }];
    }),
  );
  const [environment, [isGranting, setIsGranting]] = [useTarget("environment"), useState(false)];
  const held = query.data?.find(
    (row) => row.environment === current && row.membership.target?.kind === TargetKind.ENVIRONMENT,
  )?.membership;
  // The dialog replaces the roles, so it must know them.
  const isUnknown = !held && (!query.data || query.hasNextPage);
  const grant = (
    <ActionButton
      variant="default"
      denied={environment.denied("U") ?? (isUnknown && "Load all memberships first")}
      onClick={() => setIsGranting(true)}
    >
      {held ? "Change roles" : "Grant a role"} in {current}
    </ActionButton>
  );
  return (
    <Section title="Memberships" actions={grant}>
      {isGranting && (
        <MemberDialog
          {...environment}
          existing={[]}
          edited={held ?? create(MembershipSchema, { member: { kind, name }, roles: ["USER"] })}
          onClose={() => setIsGranting(false)}
        />
      )}
      <QueryState query={query}>
        {(rows) => (
          <DataTable
            label="Memberships"
            rows={rows}
            rowKey={({ noun, to }) => noun + to}
            columns={[
              { title: "Member of", cell: ({ label }) => label, to: ({ to }) => to, width: "30%" },
              { title: "Kind", cell: ({ noun }) => noun, width: "15%" },
              { title: "Environment", cell: ({ environment }) => environment || NONE },
              { title: "Roles", cell: ({ membership }) => <Roles {...membership} /> },
            ]}
            empty={
              <Empty
                title="No memberships"
                description="The roles of an API or an application are granted in its list of members."
              />
            }
          />
        )}
      </QueryState>
      <LoadMore query={query} />
    </Section>
  );
}
