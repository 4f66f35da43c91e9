/** Reads the manifests of a kind. */

import { type Resource, ResourceService } from "@admin/resource_pb";
import { usePages } from "@/client/calls";
import { type JsonObject, parseObject, textAt } from "@/editor/json";

export type ResourceKind = "role" | "user-group" | "environment" | "ruleset" | "ruleset-function";

export interface Manifest {
  id: string;
  name: string;
  /** Empty unless it is stored, as for a built-in role. */
  etag: string;
  document: JsonObject;
}

function parse({ id, name, etag, document }: Resource): Manifest {
  return { id, name, etag, document: parseObject(document) };
}

export function useManifests(kind: ResourceKind) {
  return usePages(ResourceService.method.listResources, { kind, pageSize: 500 }, (page) => page.resources.map(parse));
}

/** Returns the names of the roles that can be granted in a scope. */
export function useGrantableRoles(scope: string | undefined): string[] {
  const roles = useManifests("role").data ?? [];
  return roles
    .filter(({ name, document }) => textAt(document, "scope").toUpperCase() === scope && name !== "PRIMARY_OWNER")
    .map(({ name }) => name);
}
