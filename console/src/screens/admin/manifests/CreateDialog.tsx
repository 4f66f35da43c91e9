import { ApiService, ApplyMode } from "@admin/api_pb";
import { type ReactNode, useState } from "react";
import { useNavigate } from "react-router";
import { useWrite } from "@/client/calls";
import type { ManifestKind } from "@/client/names";
import { type Editor, EditorContext } from "@/editor/context";
import { TextField } from "@/editor/fields";
import { type JsonObject, setIn, textAt } from "@/editor/json";
import { manifest } from "@/editor/useDraft";
import { FormDialog } from "@/ui/dialogs";
import { usePaths } from "@/ui/paths";

interface Props {
  /** The `kind` of its manifest. */
  kind: ManifestKind;
  /** The path segment of its list. */
  area: string;
  template: JsonObject;
  size?: string;
  onClose(): void;
  /** The fields other than the name. */
  children?: ReactNode;
}

/** Creates a resource from a manifest, and opens its page. */
export function CreateDialog({ kind, area, template, size, onClose, children }: Props): ReactNode {
  const [[document, setDocument], navigate, path] = [useState(template), useNavigate(), usePaths()];
  const write = useWrite(ApiService.method.apply, {
    success: `${kind} created`,
    inlineError: true,
    onSuccess: ({ results }) => navigate(path(area, results[0]?.id ?? "")),
  });
  const editor: Editor = {
    document,
    set: (at, value) => setDocument((before) => setIn(before, at, value) as JsonObject),
    violations: [],
    isReadOnly: false,
    setSyntaxError: () => {},
  };
  const noun = kind.toLowerCase();
  const submit = () => {
    const named = { ...document, name: textAt(document, "name").trim() };
    write.mutate({
      textDocuments: [{ name: noun, text: manifest(kind, { document: named, etag: "" }) }],
      mode: ApplyMode.CREATE,
    });
  };
  return (
    <FormDialog title={`New ${noun}`} action="Create" size={size} write={write} onSubmit={submit} onClose={onClose}>
      <EditorContext value={editor}>
        <TextField path={["name"]} label="Name" required data-autofocus />
        {children}
      </EditorContext>
    </FormDialog>
  );
}
