import { ResourceService } from "@admin/resource_pb";
import { useMemo } from "react";
import { useRead } from "@/client/calls";
import type { KindName } from "@/client/names";
import { parseObject } from "@/editor/json";
import type { Stored } from "@/editor/useDraft";
import type { Query } from "@/ui/QueryState";

export interface StoredResource extends Stored {
  id: string;
  name: string;
}

/** Reads a resource for `useDraft`. The document has the ID, so that a changed name cannot create another resource. */
export function useStored(kind: KindName, resource: string): Query<StoredResource> {
  const { data, error, refetch } = useRead(ResourceService.method.getResource, { kind, resource });
  const stored = useMemo(
    () =>
      data && {
        id: data.id,
        name: data.name,
        etag: data.etag,
        document: { ...parseObject(data.document), id: data.id },
      },
    [data],
  );
  return { data: stored, error, refetch };
}
