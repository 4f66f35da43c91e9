/** Shows scores and findings. */

import { type ScoreFinding, ScoreFinding_Severity, type ScoreSummary } from "@admin/score_pb";
import { Anchor, Code, Progress, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";
import type { Mark } from "@/editor/CodeEditor";
import { type Column, DataTable } from "@/ui/DataTable";
import { NONE, Status, type Tone } from "@/ui/values";

export const COUNTS = [
  ["Errors", "errors"],
  ["Warnings", "warnings"],
  ["Infos", "infos"],
  ["Hints", "hints"],
] as const;

/** `minimum` is that of the environment. */
export function Score({ summary, minimum = 0 }: { summary: ScoreSummary | undefined; minimum?: number }): ReactNode {
  if (!summary) return NONE;
  const { score } = summary;
  // The thresholds of Gravitee's console.
  const tone = score < 40 || score < minimum ? "error" : score < 80 ? "warning" : "ok";
  return (
    <Status tone={tone}>
      {score} %{score < minimum && ", too low to deploy"}
    </Status>
  );
}

/** Returns the items of `Details` for a summary. */
export function counts(summary: ScoreSummary | undefined): [string, ReactNode][] {
  return COUNTS.map(([title, field]) => [title, summary?.[field].toLocaleString()]);
}

export function Pending({ pending, total }: { pending: number; total: number }): ReactNode {
  if (pending === 0) return null;
  return (
    <Stack gap={4} role="status">
      <Text size="sm">
        Scoring: {pending.toLocaleString()} of {total.toLocaleString()} APIs are left, and not included yet.
      </Text>
      <Progress aria-label="Scored APIs" value={100 * (1 - pending / total)} />
    </Stack>
  );
}

const SEVERITIES: Record<number, [string, Tone, Mark["severity"]]> = {
  [ScoreFinding_Severity.WARNING]: ["Warning", "warning", "warning"],
  [ScoreFinding_Severity.INFO]: ["Info", "off", "info"],
  [ScoreFinding_Severity.HINT]: ["Hint", "off", "hint"],
};

function severity(finding: ScoreFinding): [string, Tone, Mark["severity"]] {
  return SEVERITIES[finding.severity] ?? ["Error", "error", "error"];
}

export function mark(finding: ScoreFinding): Mark {
  return {
    start: [finding.startLine, finding.startCharacter],
    end: [finding.endLine, finding.endCharacter],
    severity: severity(finding)[2],
    message: `${finding.rule}: ${finding.message}`,
  };
}

interface FindingsProps {
  name: string;
  findings: ScoreFinding[];
  /** The column that says where each is. */
  place: Omit<Column<ScoreFinding>, "title">;
}

/** Lists findings, the most serious first. */
export function Findings({ name, findings, place }: FindingsProps): ReactNode {
  const keys = new Map(findings.map((finding, index) => [finding, String(index)]));
  const wrapped = (text: ReactNode) => <span style={{ overflowWrap: "anywhere" }}>{text}</span>;
  return (
    <DataTable
      label={`Findings in ${name}`}
      rows={findings.toSorted((a, b) => a.severity - b.severity)}
      rowKey={(finding) => keys.get(finding) ?? ""}
      columns={[
        { title: "Severity", width: 110, cell: (one) => <Status tone={severity(one)[1]}>{severity(one)[0]}</Status> },
        { title: "Where", width: "22%", ...place, cell: (one) => wrapped(place.cell(one)) },
        { title: "Finding", cell: ({ message }) => wrapped(message) },
        { title: "Rule", width: "24%", cell: (one) => wrapped(<Rule finding={one} />) },
      ]}
      empty={<Text size="sm">No findings.</Text>}
    />
  );
}

function Rule({ finding: { rule, documentationUrl } }: { finding: ScoreFinding }): ReactNode {
  if (!/^https?:\/\//.test(documentationUrl)) return <Code>{rule}</Code>;
  return (
    <Anchor href={documentationUrl} target="_blank" rel="noreferrer" size="sm">
      {rule}
    </Anchor>
  );
}
