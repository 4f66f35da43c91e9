import { SimpleGrid } from "@mantine/core";
import type { ReactNode } from "react";
import { useEditor } from "@/editor/context";
import { ListField, TextField } from "@/editor/fields";
import { isObject } from "@/editor/json";
import { YamlEditor } from "@/editor/lazy";
import { DesignSection } from "@/screens/api/design/Settings";

const PATH = ["metadata"];

export function Component(): ReactNode {
  const isMap = isObject(useEditor().document.metadata);
  return (
    <DesignSection title="Metadata" description={`Values that pages show with \${api.metadata['key']}.`} path={PATH}>
      {isMap ? (
        <YamlEditor label="Metadata" path={PATH} />
      ) : (
        <ListField path={PATH} label="" noun="entry" create={() => ({ format: "STRING" })}>
          {(path) => (
            <SimpleGrid cols={3}>
              <TextField path={[...path, "key"]} label="Key" required />
              <TextField path={[...path, "value"]} label="Value" />
              <TextField path={[...path, "name"]} label="Display name" />
            </SimpleGrid>
          )}
        </ListField>
      )}
    </DesignSection>
  );
}
