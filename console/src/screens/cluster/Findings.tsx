import { type Finding, Finding_Severity } from "@admin/cluster_pb";
import { Box, Code, Group, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { sentenceCase } from "@/client/errors";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { QueryState } from "@/ui/QueryState";
import { Status, type Tone } from "@/ui/values";
import { counted } from "./format";
import { useFindings } from "./health";

const SEVERITIES: Record<number, [Tone, string]> = {
  [Finding_Severity.ERROR]: ["error", "Error"],
  [Finding_Severity.WARNING]: ["warning", "Warning"],
};

/** What `tidegate cluster doctor` finds. */
export function Findings(): ReactNode {
  const query = useFindings();
  return (
    <>
      <Section
        title="Findings"
        description={query.data && `From ${counted(query.data.checks, "check")} of the cluster and all its edges`}
      >
        <QueryState query={query}>
          {({ findings }) =>
            findings.length === 0 ? <Empty title="No problems found" /> : <FindingList findings={findings} />
          }
        </QueryState>
      </Section>
      {query.data && query.data.advice.length > 0 && (
        <Section title="Advice" description="What would make this installation safer">
          <FindingList findings={query.data.advice} />
        </Section>
      )}
    </>
  );
}

function FindingList({ findings }: { findings: Finding[] }): ReactNode {
  return (
    <Stack component="ul" gap="sm" m={0} p={0}>
      {findings.map(({ severity, code, message, remedy }) => {
        const [tone, label] = SEVERITIES[severity] ?? ["off", "Warning"];
        return (
          <Group component="li" key={code + message} gap="xs" align="flex-start" wrap="nowrap">
            <Box w={84} flex="none">
              <Status tone={tone}>{label}</Status>
            </Box>
            <Box miw={0} style={{ overflowWrap: "anywhere" }}>
              <Text size="sm">{withCode(message)}</Text>
              <Text size="sm" c="dimmed">
                {withCode(remedy)}
              </Text>
            </Box>
          </Group>
        );
      })}
    </Stack>
  );
}

/** Shows the parts of a sentence between backticks as code. */
function withCode(text: string): ReactNode {
  return sentenceCase(text)
    .split("`")
    .map((part, index) => (index % 2 === 1 ? <Code key={part}>{part}</Code> : part));
}
