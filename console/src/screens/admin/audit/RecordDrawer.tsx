import type { AuditRecord } from "@admin/audit_pb";
import { Badge, Code, Drawer, Group, Stack, Text, Title } from "@mantine/core";
import type { ReactNode } from "react";
import { getIn, type Json, listAt, parseJson, textAt } from "@/editor/json";
import { sentence } from "@/screens/cluster/format";
import { Copyable, Details, Time } from "@/ui/values";

const COLOURS: Record<string, string> = { add: "green", remove: "red", replace: "blue" };

export function RecordDrawer({ record, onClose }: { record: AuditRecord; onClose(): void }): ReactNode {
  const operations = listAt(parseJson(record.patch || "[]"));
  return (
    <Drawer opened size={720} title={sentence(record.event)} onClose={onClose}>
      <Stack>
        <Details
          items={[
            ["Sequence", String(record.sequence)],
            ["Time", <Time key="time" ms={record.timeMs} />],
            [record.isUser ? "By the user" : "By the token", record.actor],
            ["Token ID", record.tokenId],
            [sentence(record.kind), record.name],
            ["ID", record.id],
            ["Environment", record.environment],
            ["Revision", String(record.revision)],
          ]}
        />
        <Title order={3}>Changes</Title>
        {operations.length === 0 && (
          <Text size="sm" c="dimmed">
            This record has no changed fields.
          </Text>
        )}
        {operations.map((operation) => (
          <Operation key={textAt(operation, "op") + textAt(operation, "path")} operation={operation} />
        ))}
        <Title order={3}>Hash</Title>
        <Copyable label="hash" value={record.hash} />
      </Stack>
    </Drawer>
  );
}

/** One operation of a JSON Patch. */
function Operation({ operation }: { operation: Json }): ReactNode {
  const [op, value] = [textAt(operation, "op"), getIn(operation, ["value"])];
  return (
    <Stack gap={4}>
      <Group gap="xs" wrap="nowrap">
        <Badge color={COLOURS[op]} flex="none">
          {sentence(op)}
        </Badge>
        <Text size="xs" ff="monospace" style={{ overflowWrap: "anywhere" }}>
          {textAt(operation, "path") || "/"}
        </Text>
      </Group>
      {value !== undefined && (
        <Code block style={{ whiteSpace: "pre-wrap", overflowWrap: "anywhere" }}>
          {JSON.stringify(value, (_, item) => (typeof item === "bigint" ? String(item) : item), 2)}
        </Code>
      )}
    </Stack>
  );
}
