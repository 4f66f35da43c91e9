import { Finding_Severity } from "@admin/cluster_pb";
import { Box, Group, Stack, Text } from "@mantine/core";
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
    <Section
      title="Findings"
      description={query.data && `From ${counted(query.data.checks, "check")} of the cluster and all its edges`}
    >
      <QueryState query={query}>
        {({ findings }) =>
          findings.length === 0 ? (
            <Empty title="No problems found" />
          ) : (
            <Stack component="ul" gap="sm" m={0} p={0}>
              {findings.map(({ severity, code, message, remedy }) => {
                const [tone, label] = SEVERITIES[severity] ?? ["off", "Notice"];
                return (
                  <Group component="li" key={code + message} gap="xs" align="flex-start" wrap="nowrap">
                    <Box w={84} flex="none">
                      <Status tone={tone}>{label}</Status>
                    </Box>
                    <Box miw={0} style={{ overflowWrap: "anywhere" }}>
                      <Text size="sm">{sentenceCase(message)}</Text>
                      <Text size="sm" c="dimmed">
                        {sentenceCase(remedy)}
                      </Text>
                    </Box>
                  </Group>
                );
              })}
            </Stack>
          )
        }
      </QueryState>
    </Section>
  );
}
