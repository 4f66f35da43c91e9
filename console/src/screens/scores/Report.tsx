import { type ScoredDocument, ScoredDocument_Type, type ScoreFinding, type ScoreReport } from "@admin/score_pb";
import { Alert, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { formatPath } from "@/editor/json";
import { ActionButton } from "@/ui/ActionButton";
import { Section } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { COUNTS, Findings, Score } from "./parts";

/** Returns the field of the draft that a finding is about. Rules see an export, which has most fields below `api`. */
function field({ path }: ScoreFinding): string {
  const steps = path.slice(path[0] === "api" ? 1 : 0);
  return formatPath(steps.map((step) => (/^\d+$/.test(step) ? Number(step) : step))) || "name";
}

/** Lists the findings of each document. With `hasLinks`, each opens at its place in an editor. */
export function Report({ report, hasLinks }: { report: ScoreReport; hasLinks?: boolean }): ReactNode {
  return report.documents.map((document) => (
    <Document
      key={`${document.type} ${document.pageId} ${document.name}`}
      api={report.apiId}
      {...{ document, hasLinks }}
    />
  ));
}

function Document({
  api,
  document,
  hasLinks,
}: {
  api: string;
  document: ScoredDocument;
  hasLinks?: boolean;
}): ReactNode {
  const [{ name, type, pageId, summary, error }, path] = [document, usePaths()];
  const findings = [...document.findings, ...document.advisoryFindings];
  const isDefinition = type === ScoredDocument_Type.DEFINITION;
  const title = isDefinition ? "Definition" : name;
  const all = COUNTS.reduce((sum, [, count]) => sum + (summary?.[count] ?? 0), 0);
  const inDraft = (field: string) => `${path("apis", api, "yaml")}?${new URLSearchParams({ field })}`;
  const to = (finding: ScoreFinding) =>
    pageId
      ? `${path("pages", pageId)}?line=${finding.startLine + 1}`
      : inDraft(isDefinition ? field(finding) : "pages");
  return (
    <Section
      title={title}
      description={isDefinition ? "The saved draft" : type === ScoredDocument_Type.OPENAPI ? "OpenAPI" : "AsyncAPI"}
      actions={
        <>
          <Score summary={summary} />
          {pageId && hasLinks && (
            <ActionButton variant="default" size="xs" aria-label={`Open ${name}`} to={path("pages", pageId)}>
              Open
            </ActionButton>
          )}
        </>
      }
    >
      {error ? (
        <Alert color="yellow" title="It cannot be read, and does not count">
          {error}
        </Alert>
      ) : (
        <Findings
          name={title}
          findings={findings}
          place={{
            cell: (one) => (isDefinition ? field(one) : `Line ${one.startLine + 1}`),
            to: hasLinks ? to : undefined,
          }}
        />
      )}
      {findings.length < all && (
        <Text size="sm" c="dimmed">
          These are the {findings.length.toLocaleString()} most serious of {all.toLocaleString()} findings.
        </Text>
      )}
    </Section>
  );
}
