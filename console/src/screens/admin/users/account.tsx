import type { User } from "@admin/user_pb";
import type { ReactNode } from "react";
import { Status } from "@/ui/values";

export function UserStatus({ user }: { user: User }): ReactNode {
  if (user.awaitsApproval) return <Status tone="pending">Awaits approval</Status>;
  return user.disabled ? <Status tone="off">Disabled</Status> : <Status tone="ok">Enabled</Status>;
}

export function loginMethod({ isExternal, hasPassword }: User): string {
  return [isExternal && "OpenID", hasPassword && "Password"].filter(Boolean).join(", ") || "Tokens only";
}
