import { ApplyMode } from "@admin/api_pb";
import type { ReactNode } from "react";
import { useNavigate } from "react-router";
import { AFTER_SAVE, DraftEditor } from "@/editor/DraftEditor";
import { useDraft } from "@/editor/useDraft";
import { Page } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { RulesetFields } from "./RulesetFields";

const payload = `rules:
  https-only:
    description: Servers use TLS.
    severity: error
    given: $.servers[*].url
    then: {function: pattern, functionOptions: {match: "^https:"}}
`;
const TEMPLATE = { document: { payload }, etag: "" };

export function Component(): ReactNode {
  const [path, navigate] = [usePaths(), useNavigate()];
  const draft = useDraft({
    kind: "Ruleset",
    id: "",
    stored: TEMPLATE,
    mode: ApplyMode.CREATE,
    onSaved: ({ id }) => navigate(path("rulesets", id), AFTER_SAVE),
  });
  return (
    <Page title="New ruleset" parents={[["Rulesets", path("rulesets")]]}>
      <DraftEditor draft={draft} scope={path("new-ruleset")}>
        <RulesetFields />
      </DraftEditor>
    </Page>
  );
}
