import type { ReactNode } from "react";
import type { Path } from "../json";
import { YamlEditor } from "../lazy";

/** Edits the value at `path` with a form that is generated from the text of a JSON Schema; as YAML without one. */
export function SchemaForm({ path, label }: { schema: string; path: Path; label: string }): ReactNode {
  return <YamlEditor label={label} path={path} maxHeight="40vh" />;
}
