import { CatalogService, type Plugin } from "@admin/catalog_pb";
import { useRead } from "./calls";

export type PluginKind = "policy" | "security" | "resource";

/** Returns the plugins of one kind that this release has; none while they are loading. */
export function usePlugins(kind: PluginKind): Plugin[] {
  const { data } = useRead(CatalogService.method.listPlugins, {}, { staleTime: "static" });
  return data?.plugins.filter((plugin) => plugin.kind === kind) ?? [];
}
