import type { ReactNode } from "react";
import { type PluginKind, usePlugins } from "@/client/catalog";
import type { Path } from "@/editor/json";
import { SchemaForm } from "@/editor/schema/SchemaForm";

/** Edits the configuration of a plugin with the form of its schema; as YAML if this release does not have it. */
export function PluginForm({ kind, type, path }: { kind: PluginKind; type: string; path: Path }): ReactNode {
  const plugin = usePlugins(kind).find(({ id }) => id === type);
  return <SchemaForm key={type} plugin={plugin} path={path} label={`Configuration of ${type}`} />;
}
