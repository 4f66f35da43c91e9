import type { ReactNode } from "react";
import { type JsonObject, textAt } from "@/editor/json";
import { Status } from "@/ui/values";

/** Warns that a pipeline or an operator applies this document. */
export function ManagedBy({ document }: { document: JsonObject }): ReactNode {
  const manager = textAt(document, "x-tidegate-metadata", "managedBy");
  return manager && <Status tone="warning">Managed by {manager}</Status>;
}
