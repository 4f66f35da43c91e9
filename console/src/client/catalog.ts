import { CatalogService, type ExpressionVariable, type Plugin } from "@admin/catalog_pb";
import { useRead } from "./calls";

export type PluginKind = "policy" | "security" | "resource";

const useCatalog = () => useRead(CatalogService.method.listPlugins, {}, { staleTime: "static" }).data;

/** Returns the plugins of one kind that this release has; none while they are loading. */
export function usePlugins(kind: PluginKind): Plugin[] {
  return useCatalog()?.plugins.filter((plugin) => plugin.kind === kind) ?? [];
}

/** Returns what the expressions of an API type can read. */
export function useVariables(apiType: string): ExpressionVariable[] {
  return useCatalog()?.variables.filter(({ isForKafka }) => isForKafka === (apiType === "native")) ?? [];
}
