import { Anchor, Button, Center, Group, Pagination, Table, Text, TextInput, VisuallyHidden } from "@mantine/core";
import { useDebouncedCallback } from "@mantine/hooks";
import { IconSearch } from "@tabler/icons-react";
import { type KeyboardEvent, type ReactNode, useState } from "react";
import { Link } from "react-router";

export interface Column<T> {
  /** Empty for a column of actions. */
  title: string;
  cell(row: T): ReactNode;
  /** Makes the cell a link. */
  to?(row: T): string;
  /** Replaces the title, such as with a button that sorts. */
  header?: ReactNode;
  align?: "right";
  width?: number | string;
}

interface Props<T> {
  label: string;
  rows: readonly T[];
  rowKey(row: T): string;
  columns: Column<T>[];
  /** Shown instead of a table without rows. */
  empty: ReactNode;
}

/** Moves the focus to the first link or button of the adjacent row. */
function moveFocus(event: KeyboardEvent<HTMLElement>): void {
  const row = event.target instanceof Element && event.target.matches("a, button") ? event.target.closest("tr") : null;
  const next = { ArrowDown: row?.nextElementSibling, ArrowUp: row?.previousElementSibling }[event.key];
  if (!next) return;
  event.preventDefault();
  next.querySelector<HTMLElement>("a, button")?.focus();
}

export function DataTable<T>({ label, rows, rowKey, columns, empty }: Props<T>): ReactNode {
  if (rows.length === 0) return empty;
  const alignment = ({ title, align }: Column<T>) => (title ? align : "right");
  return (
    <Table.ScrollContainer
      minWidth={320}
      pos="relative"
      type="native"
      tabIndex={0}
      role="group"
      aria-label={`${label}, scrollable`}
    >
      <Table aria-label={label} highlightOnHover verticalSpacing={8} onKeyDown={moveFocus}>
        <Table.Thead>
          <Table.Tr>
            {columns.map((column) => (
              <Table.Th
                key={column.title}
                ta={alignment(column)}
                w={column.width}
                fz="xs"
                c="dimmed"
                style={{ whiteSpace: "nowrap" }}
              >
                {column.header ?? (column.title || <VisuallyHidden>Actions</VisuallyHidden>)}
              </Table.Th>
            ))}
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {rows.map((row) => (
            <Table.Tr key={rowKey(row)}>
              {columns.map((column) => (
                <Table.Td key={column.title} ta={alignment(column)} data-title={column.title}>
                  {column.to ? (
                    <Anchor component={Link} to={column.to(row)} size="sm" fw={500}>
                      {column.cell(row)}
                    </Anchor>
                  ) : (
                    column.cell(row)
                  )}
                </Table.Td>
              ))}
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </Table.ScrollContainer>
  );
}

/** The footer of a list with page tokens; see `usePages`. */
export function LoadMore({
  query,
}: {
  query: { hasNextPage: boolean; isFetchingNextPage: boolean; fetchNextPage(): unknown };
}): ReactNode {
  return (
    query.hasNextPage && (
      <Center>
        <Button variant="default" loading={query.isFetchingNextPage} onClick={() => query.fetchNextPage()}>
          Load more
        </Button>
      </Center>
    )
  );
}

/** The footer of a list with numbered pages, from 1. */
export function Pager({
  page,
  size,
  total,
  onChange,
}: {
  page: number;
  size: number;
  total: number;
  onChange(page: number): void;
}): ReactNode {
  if (total === 0) return null;
  const [first, last] = [(page - 1) * size + 1, page * size].map((number) => Math.min(number, total).toLocaleString());
  return (
    <Group justify="space-between">
      <Text size="sm" c="dimmed" role="status">
        {first}–{last} of {total.toLocaleString()}
      </Text>
      <Pagination
        size="sm"
        hideWithOnePage
        value={page}
        total={Math.ceil(total / size)}
        onChange={onChange}
        getControlProps={(control) => ({ "aria-label": `${control} page` })}
      />
    </Group>
  );
}

/** The search field of a list, which `/` focuses. It reports its text after a pause in typing. */
export function SearchInput({
  label,
  value,
  onChange,
}: {
  label: string;
  value: string;
  onChange(text: string): void;
}): ReactNode {
  const [typed, setTyped] = useState<string>();
  const report = useDebouncedCallback(onChange, 200);
  return (
    <TextInput
      type="search"
      aria-label={label}
      placeholder={label}
      w={330}
      leftSection={<IconSearch size={16} aria-hidden />}
      value={typed ?? value}
      onBlur={() => {
        report.flush();
        setTyped(undefined);
      }}
      onChange={({ currentTarget }) => {
        setTyped(currentTarget.value);
        report(currentTarget.value);
      }}
    />
  );
}
