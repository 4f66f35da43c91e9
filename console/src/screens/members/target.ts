import { MemberService, TargetKind } from "@admin/member_pb";
import { useEnvironment, useRead } from "@/client/calls";
import { type Action, type AssetTarget, useRights } from "@/client/permissions";
import { session } from "@/client/session";

export type MemberTarget =
  | { api: string }
  | { application: string }
  | { group: string }
  | AssetTarget
  | "environment"
  | "all-apis"
  | "organization";

/** A target, and what the caller may do with its members. */
export interface ResolvedTarget {
  target: { kind: TargetKind; environment: string; id?: string };
  /** The scope of its roles; a group has none. */
  scope?: string;
  /** Whether it has a primary owner. */
  isOwned: boolean;
  denied(action: Action | "transfer"): string | undefined;
}

function describe(target: MemberTarget): { kind: TargetKind; id?: string; scope?: string } {
  if (target === "organization") return { kind: TargetKind.ORGANIZATION, scope: "ORGANIZATION" };
  if (target === "environment") return { kind: TargetKind.ENVIRONMENT, scope: "ENVIRONMENT" };
  if (target === "all-apis") return { kind: TargetKind.ALL_APIS, scope: "API" };
  if ("api" in target) return { kind: TargetKind.API, id: target.api, scope: "API" };
  if ("asset" in target) return { kind: target.kind, id: target.asset, scope: "API" };
  if ("group" in target) return { kind: TargetKind.GROUP, id: target.group };
  return { kind: TargetKind.APPLICATION, id: target.application, scope: "APPLICATION" };
}

export function useTarget(target: MemberTarget): ResolvedTarget {
  const { scope, ...named } = describe(target);
  const isGroup = typeof target === "object" && "group" in target;
  const isOwned = typeof target === "object" && !isGroup;
  const rights = useRights(isGroup ? "organization" : target === "all-apis" ? "environment" : target);
  const organization = useRights("organization");
  const user = session.use().current?.user;
  const own = useRead(MemberService.method.listMembers, { pageSize: 500 }, { enabled: isGroup && Boolean(user) });
  const isLead =
    isGroup &&
    own.data?.memberships.some(
      (one) => one.target?.kind === TargetKind.GROUP && one.target.id === named.id && one.roles.includes("LEAD"),
    );
  const denied = (action: Action | "transfer") => {
    if (rights.isAdmin) return undefined;
    if (isLead && action !== "U") return undefined;
    if (!isOwned) return organization.denied("USER", "U");
    if (action !== "transfer") return rights.denied("MEMBER", action);
    // A caller grants only the permissions that they hold, and the primary owner has all.
    return rights.may("DEFINITION", "D") ? rights.denied("MEMBER", "C") : "Needs the rights of the primary owner";
  };
  return { target: { ...named, environment: useEnvironment() }, scope, isOwned, denied };
}
