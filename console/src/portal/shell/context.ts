import { create } from "@bufbuild/protobuf";
import { PortalSchema } from "@portal/catalogue_pb";
import { createContext, use } from "react";
import { session } from "@/client/session";

export const PortalContext = createContext(create(PortalSchema));

export function usePortal() {
  const portal = use(PortalContext);
  return { ...portal, title: portal.title || "Developer portal" };
}

/** Returns the name of the visitor; nothing if anonymous. */
export function useVisitor(): string | undefined {
  return session.use().current?.name;
}
