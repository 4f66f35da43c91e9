import { ApiService, Spelling } from "@admin/api_pb";
import { Alert } from "@mantine/core";
import { type ReactNode, useMemo } from "react";
import { useLocation } from "react-router";
import { useRead } from "@/client/calls";
import { DraftEditor } from "@/editor/DraftEditor";
import { YamlEditor } from "@/editor/lazy";
import { useDraft } from "@/editor/useDraft";
import { Section } from "@/ui/Page";
import { useUrlState } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { useApi } from "./context";
import { EXCLUDED_PARTS, editionOf, readExport } from "./exported";

export function Component(): ReactNode {
  const { api, draft } = useApi();
  const request = { api: api.id, spelling: Spelling.TIDEGATE_V2, exclude: EXCLUDED_PARTS };
  const query = useRead(ApiService.method.exportApi, request);
  return (
    <Section
      title="Definition"
      description="The whole draft, with the fields that no form shows. Comments are not stored."
    >
      {draft.isDirty ? (
        <Alert color="yellow">Save or discard your changes in the forms first.</Alert>
      ) : (
        <QueryState query={query}>
          {({ content }) => {
            const text = new TextDecoder().decode(content);
            // Edits must not outlive a change of the format, in which they would mean something else.
            return <Manifest key={editionOf(text)} text={text} />;
          }}
        </QueryState>
      )}
    </Section>
  );
}

/** It has a draft of its own, because the forms know neither the short forms nor the defaults of `tidegate/v2`. */
function Manifest({ text }: { text: string }): ReactNode {
  const [{ api, draft: forms }, { pathname }, [{ field }]] = [useApi(), useLocation(), useUrlState({ field: "" })];
  const canonical = forms.stored.document;
  const { stored, warnings } = useMemo(() => readExport(text, canonical), [text, canonical]);
  const edition = editionOf(text);
  const draft = useDraft({
    kind: "Api",
    id: `${api.id}/${edition}`,
    stored,
    edition,
    isReadOnly: forms.isReadOnly,
    allowBreaking: true,
  });
  return (
    <DraftEditor draft={draft} scope={pathname}>
      {warnings.length > 0 && (
        <Alert color="yellow" style={{ whiteSpace: "pre-line" }}>
          {warnings.join("\n")}
        </Alert>
      )}
      <YamlEditor label="Definition" field={field} />
    </DraftEditor>
  );
}
