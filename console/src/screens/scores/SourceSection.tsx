import type { ComponentProps, ReactNode } from "react";
import { useEditor } from "@/editor/context";
import { CodeEditor } from "@/editor/lazy";
import { Section } from "@/ui/Page";
import { UploadButton } from "@/ui/UploadButton";

/** Edits the text of a file, or replaces it with an upload. */
export function SourceSection({ description, ...editor }: ComponentProps<typeof CodeEditor>): ReactNode {
  const { set, isReadOnly } = useEditor();
  return (
    <Section
      title={editor.label}
      description={description}
      actions={!isReadOnly && <UploadButton onText={(text) => set(editor.path, text)}>Load a file</UploadButton>}
    >
      <CodeEditor {...editor} />
    </Section>
  );
}
