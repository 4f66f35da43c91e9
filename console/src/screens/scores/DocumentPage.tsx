import { ScoreService } from "@admin/score_pb";
import { type ReactNode, useMemo } from "react";
import { useParams } from "react-router";
import { useRead } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { textAt } from "@/editor/json";
import { ManifestPage } from "@/screens/admin/manifests/ManifestPage";
import { useStored } from "@/screens/admin/manifests/useStored";
import { Section } from "@/ui/Page";
import { useUrlState } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { Findings, mark, Score } from "./parts";
import { SourceSection } from "./SourceSection";

export function Component(): ReactNode {
  const query = useStored("page", useParams().id ?? "");
  return (
    <QueryState query={query}>{({ id, document }) => <Editing id={id} api={textAt(document, "api")} />}</QueryState>
  );
}

function Editing({ id, api }: { id: string; api: string }): ReactNode {
  const [rights, [{ line }]] = [useRights({ api }), useUrlState({ line: "" })];
  const { data } = useRead(ScoreService.method.getScore, { api }, { enabled: rights.may("GATEWAY_DEFINITION", "R") });
  const scored = data?.documents.find(({ pageId }) => pageId === id);
  const marks = useMemo(() => scored?.findings.map(mark), [scored]);
  return (
    <ManifestPage
      kind="page"
      manifestKind="Page"
      resource={id}
      list={[api, "apis", api, "score"]}
      deletion="It no longer counts in the score of the API."
      denied={(action) => rights.denied("DOCUMENTATION", action)}
    >
      <SourceSection path={["content"]} label="Content" marks={marks} line={Math.trunc(Number(line))} />
      {scored && (
        <Section title="Findings" description="Of the saved content." actions={<Score summary={scored.summary} />}>
          <Findings
            name={scored.name}
            findings={scored.findings}
            place={{
              cell: ({ startLine }) => `Line ${startLine + 1}`,
              to: ({ startLine }) => `?line=${startLine + 1}`,
            }}
          />
        </Section>
      )}
    </ManifestPage>
  );
}
