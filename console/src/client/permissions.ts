/** What the caller may do. The server enforces it; the console only hides and disables. */

import { MemberService, TargetKind } from "@admin/member_pb";
import { useEnvironment, useRead } from "./calls";
import type { Permission } from "./names";

export type Action = "C" | "R" | "U" | "D";
/** A shared policy group or a dictionary. */
export interface AssetTarget {
  kind: TargetKind;
  asset: string;
}
export type Target = "organization" | "environment" | { api: string } | { application: string } | AssetTarget;

export interface Rights {
  /** False until they are known; nothing is allowed until then. */
  isLoaded: boolean;
  isAdmin: boolean;
  may(permission: Permission, action: Action): boolean;
  /** Returns why an action is not allowed, for the `denied` property of a button. */
  denied(permission: Permission, action: Action): string | undefined;
}

const VERBS = { C: "create", R: "read", U: "update", D: "delete" };

function named(target: Target): { kind: TargetKind; id?: string } {
  if (target === "organization") return { kind: TargetKind.ORGANIZATION };
  if (target === "environment") return { kind: TargetKind.ENVIRONMENT };
  if ("asset" in target) return { kind: target.kind, id: target.asset };
  return "api" in target
    ? { kind: TargetKind.API, id: target.api }
    : { kind: TargetKind.APPLICATION, id: target.application };
}

export function useRights(target: Target): Rights {
  const environment = useEnvironment();
  const { data, isPending } = useRead(MemberService.method.getPermissions, {
    target: { environment, ...named(target) },
  });
  const may = (permission: Permission, action: Action) => data?.actions[permission]?.includes(action) ?? false;
  return {
    isLoaded: !isPending,
    isAdmin: data?.isAdmin ?? false,
    may,
    denied: (permission, action) =>
      may(permission, action) ? undefined : `Needs the permission to ${VERBS[action]} ${permission}`,
  };
}
