import { Stack, Text } from "@mantine/core";
import { type ReactNode, useMemo } from "react";
import { EditorContext, useEditor } from "../context";
import { formatPath, getIn, isObject, type JsonObject, type Path, parseJson } from "../json";
import { YamlEditor } from "../lazy";
import { SchemaField } from "./SchemaField";
import { scoped } from "./scoped";
import { shapeOf } from "./shape";

/** Edits the value at `path` with a form that is generated from the text of a JSON Schema; as YAML without one. */
export function SchemaForm({ schema, path, label }: { schema: string; path: Path; label: string }): ReactNode {
  const root = useMemo(() => (schema ? parseJson(schema) : undefined), [schema]);
  const editor = scoped(useEditor(), path);
  if (!root) return <YamlEditor label={label} path={path} maxHeight="40vh" />;
  const value = getIn(editor.document, path);
  const shape = shapeOf(root, root, value);
  const isUnknown = (name: string) => shape.kind === "object" && !shape.properties.some((one) => one.name === name);
  const fields: JsonObject = isObject(value) ? value : {};
  const unknown = Object.keys(fields).filter(isUnknown);
  return (
    <EditorContext value={editor}>
      <Stack gap="sm" role="group" aria-label={label}>
        <SchemaField
          key={formatPath(path) + schema}
          schema={root}
          root={root}
          path={path}
          label={label}
          layout="bare"
        />
        {unknown.length > 0 && (
          <Text size="xs" c="dimmed">
            Kept, and shown only in YAML: {unknown.join(", ")}
          </Text>
        )}
      </Stack>
    </EditorContext>
  );
}
