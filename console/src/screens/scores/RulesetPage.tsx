import type { ReactNode } from "react";
import { useParams } from "react-router";
import { useRights } from "@/client/permissions";
import { ManifestPage } from "@/screens/admin/manifests/ManifestPage";
import { RulesetFields } from "./RulesetFields";

export function Component(): ReactNode {
  const [{ id = "" }, rights] = [useParams(), useRights("environment")];
  return (
    <ManifestPage
      kind="ruleset"
      manifestKind="Ruleset"
      resource={id}
      list={["Rulesets", "rulesets"]}
      deletion="Its findings no longer count in any score."
      denied={(action) => rights.denied("QUALITY_RULE", action)}
    >
      <RulesetFields />
    </ManifestPage>
  );
}
