import { ActionIcon, Button, Group, Input, Stack, Text, Textarea, TextInput } from "@mantine/core";
import { IconPlus, IconTrash } from "@tabler/icons-react";
import { type ReactNode, useState } from "react";
import { SearchInput } from "@/ui/DataTable";
import { useEditor } from "../context";
import { type FieldProps, useField } from "../fields";
import { formatPath, isEqual, isObject, type Json, type JsonObject, textAt } from "../json";

const ROWS_MAX = 50;

interface Row {
  id: number;
  key: string;
  value: Json | undefined;
  isNew?: boolean;
}

const toRows = (map: JsonObject): Row[] => Object.entries(map).map(([key, value], id) => ({ id, key, value }));

function toMap(rows: Row[]): JsonObject {
  const entries = new Map<string, Json | undefined>();
  for (const { key, value } of rows) if (key && !entries.has(key)) entries.set(key, value);
  return Object.fromEntries(entries);
}

/** Edits an object of texts. A row whose key is empty or repeated stays on the screen, but is not in the document. */
export function MapField(props: FieldProps): ReactNode {
  const { value, set, input } = useField(props);
  const { violations } = useEditor();
  const map = isObject(value) ? value : {};
  const [typed, setTyped] = useState<Row[]>([]);
  const [search, setSearch] = useState("");
  const rows = isEqual(toMap(typed), map) ? typed : toRows(map);
  const change = (next: Row[]) => {
    setTyped(next);
    set(next.some((row) => row.key) ? toMap(next) : undefined);
  };
  const edit = (row: Row, changes: Partial<Row>) =>
    change(rows.map((one) => (one === row ? { ...row, ...changes } : one)));
  const keyError = (row: Row) => {
    if (!row.key) return row.value !== "" && "Needs a key, or it is not saved";
    return rows.find(({ key }) => key === row.key) !== row && "Repeats a key, so it is not saved";
  };
  const found = rows.filter(
    (row) => row.isNew || `${row.key} ${row.value}`.toLowerCase().includes(search.toLowerCase()),
  );
  const shown = found.filter((row, index) => index < ROWS_MAX || row.isNew);
  return (
    <Input.Wrapper label={input.label} labelElement="div" description={input.description} error={input.error}>
      <Stack gap={6} mt={6}>
        {(rows.length > ROWS_MAX || search) && (
          <SearchInput label="Search entries" value={search} onChange={setSearch} />
        )}
        {shown.map((row, index) => (
          <Group key={row.id} gap="xs" wrap="nowrap" align="flex-start">
            <TextInput
              flex={2}
              aria-label={`Key ${index + 1}`}
              placeholder="Key"
              autoFocus={row.isNew}
              readOnly={input.readOnly}
              value={row.key}
              error={keyError(row)}
              onChange={(event) => edit(row, { key: event.currentTarget.value })}
            />
            <Textarea
              flex={3}
              autosize
              maxRows={6}
              aria-label={`Value ${index + 1}`}
              placeholder="Value"
              readOnly={input.readOnly}
              value={textAt(row.value)}
              error={violations.find(({ field }) => field === formatPath([...props.path, row.key]))?.description}
              onChange={(event) => edit(row, { value: event.currentTarget.value })}
            />
            {!input.readOnly && (
              <ActionIcon
                variant="subtle"
                color="gray"
                mt={4}
                aria-label={`Remove entry ${index + 1}`}
                onClick={() => change(rows.filter((one) => one !== row))}
              >
                <IconTrash size={16} />
              </ActionIcon>
            )}
          </Group>
        ))}
        {found.length > shown.length && (
          <Text size="xs" c="dimmed">
            {(found.length - shown.length).toLocaleString()} more. Search to find them.
          </Text>
        )}
        {!input.readOnly && (
          <Button
            variant="default"
            size="xs"
            w="fit-content"
            leftSection={<IconPlus size={14} aria-hidden />}
            onClick={() => setTyped([...rows, { id: (rows.at(-1)?.id ?? 0) + 1, key: "", value: "", isNew: true }])}
          >
            Add entry
          </Button>
        )}
      </Stack>
    </Input.Wrapper>
  );
}
