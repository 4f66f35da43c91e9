import type { Notice } from "@admin/api_pb";
import type { ImpactFinding } from "@admin/impact_pb";
import { Code } from "@connectrpc/connect";
import { List, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { hasCode, sentenceCase } from "@/client/errors";
import { describeNotice } from "@/client/notices";
import { counted } from "@/screens/cluster/format";
import { Messages } from "@/ui/Messages";
import { ErrorAlert, Loading } from "@/ui/QueryState";
import { findingsOf, noticesOf, type Preview } from "./preview";

/** The codes of the warnings about what a rollback loses, or does not bring back. */
const IRREVERSIBLE = ["draft-changes-lost", "plan-stays-closed"];

/** The findings and the warnings of a change, worst first. Findings name their API, unless its ID or name is `subject`. */
export function ImpactReport({ subject, ...preview }: Preview & { subject?: string }): ReactNode {
  const { results, error, isLoading } = preview;
  if (isLoading) return <Loading />;
  const isRejected = hasCode(error, Code.FailedPrecondition) || hasCode(error, Code.InvalidArgument);
  if (error)
    return (
      <ErrorAlert
        title={isRejected ? "This change would be rejected" : "The impact could not be checked"}
        error={error}
      />
    );
  if (!results) return null;
  const findings = findingsOf(preview);
  const groups = Object.groupBy(findings, ({ breaking, irreversible }) =>
    breaking ? "breaking" : irreversible ? "irreversible" : "other",
  );
  const { losses = [], warnings = [] } = Object.groupBy(noticesOf(preview), ({ code }) =>
    IRREVERSIBLE.includes(code) ? "losses" : "warnings",
  );
  const changes = [...new Set(describe(subject, groups.other))];
  const omitted = results.reduce((sum, { impact }) => sum + (impact?.omitted ?? 0), 0);
  const notes = [
    findings.length === 0 && "No breaking change was found.",
    omitted > 0 && `Not listed: ${counted(omitted, "more finding")}.`,
    ...new Set(results.map(({ impact }) => sentenceCase(impact?.missingData ?? ""))),
  ].filter(Boolean);
  return (
    <Stack gap="xs">
      <Messages color="red" title="Breaking changes" messages={describe(subject, groups.breaking)} />
      <Messages
        color="red"
        title="Cannot be undone"
        messages={[...describe(subject, groups.irreversible), ...losses.map(describeNotice)]}
      />
      <Warnings notices={warnings} />
      {changes.length > 0 && (
        <List size="sm" aria-label="What changes for callers">
          {changes.map((change) => (
            <List.Item key={change}>{change}</List.Item>
          ))}
        </List>
      )}
      {notes.length > 0 && (
        <Text size="sm" c="dimmed">
          {notes.join(" ")}
        </Text>
      )}
    </Stack>
  );
}

/** `withLines` is for a document that the user wrote. */
export function Warnings({ notices, withLines }: { notices: Notice[]; withLines?: boolean }): ReactNode {
  const messages = notices.map(
    (one) =>
      `${withLines && one.line > 0 ? `Line ${one.line}: ` : ""}${describeNotice(one)}${one.path && ` (${one.path})`}`,
  );
  return <Messages color="yellow" title="Warnings" messages={messages} />;
}

function describe(subject: string | undefined, findings: ImpactFinding[] = []): string[] {
  return findings.map(({ apiId, apiName, message }) =>
    (apiName && subject !== apiId && subject !== apiName ? `${apiName}: ${message}` : sentenceCase(message)).replaceAll(
      "`",
      "",
    ),
  );
}
