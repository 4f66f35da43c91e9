import type { ReactNode } from "react";
import { useParams } from "react-router";
import { useRights } from "@/client/permissions";
import { ManifestPage } from "@/screens/admin/manifests/ManifestPage";
import { SourceSection } from "./SourceSection";

export function Component(): ReactNode {
  const [{ id = "" }, rights] = [useParams(), useRights("environment")];
  return (
    <ManifestPage
      kind="ruleset-function"
      manifestKind="RulesetFunction"
      resource={id}
      list={["Rulesets", "rulesets"]}
      deletion="A function that a ruleset uses cannot be deleted."
      denied={(action) => rights.denied("QUALITY_RULE", action)}
    >
      <SourceSection
        path={["payload"]}
        label="Source"
        language="javascript"
        description="An ES or CommonJS module. It runs without files, network or timers."
      />
    </ManifestPage>
  );
}
