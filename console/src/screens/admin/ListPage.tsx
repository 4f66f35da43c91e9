import { Group, Paper, Stack } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import type { ComponentProps, ReactNode } from "react";
import { ActionButton } from "@/ui/ActionButton";
import { type Column, DataTable, LoadMore, SearchInput } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Page } from "@/ui/Page";
import { useUrlState } from "@/ui/paths";
import { type Query, QueryState } from "@/ui/QueryState";
import { contains } from "./forms";

interface Props<T> {
  title: string;
  description: string;
  /** What one row is called, in lower case. */
  noun: string;
  /** If it is not the noun with an s. */
  plural?: string;
  query: Query<T[]> & ComponentProps<typeof LoadMore>["query"];
  rowKey(row: T): string;
  /** The texts in which the search looks. */
  searched(row: T): string[];
  columns: Column<T>[];
  /** Why the caller cannot create one. */
  denied?: string;
  /** Returns the dialog that creates one, if the console can. */
  dialog?(onClose: () => void): ReactNode;
}

/** A list with a search among the rows that are loaded, and a dialog that adds one. */
export function ListPage<T>({
  title,
  description,
  noun,
  plural = `${noun}s`,
  query,
  rowKey,
  searched,
  columns,
  denied,
  dialog,
}: Props<T>): ReactNode {
  const [[{ q }, update], [isCreating, { open, close }]] = [useUrlState({ q: "" }), useDisclosure()];
  const hint = query.hasNextPage ? "The search covers only what is loaded." : undefined;
  return (
    <Page
      title={title}
      description={description}
      actions={
        dialog && (
          <ActionButton denied={denied} onClick={open}>
            New {noun}
          </ActionButton>
        )
      }
    >
      <Paper withBorder p="md">
        <Stack gap="sm">
          <Group>
            <SearchInput
              label={`Search ${plural}`}
              value={q}
              onChange={(text) => update({ q: text }, { replace: true })}
            />
          </Group>
          <QueryState query={query}>
            {(rows) => (
              <DataTable
                label={title}
                rows={rows.filter((row) => contains(q, ...searched(row)))}
                rowKey={rowKey}
                columns={columns}
                empty={
                  q ? (
                    <Empty title={`No ${plural} match`} description={hint} />
                  ) : (
                    <Empty title={`No ${plural} yet`}>
                      {dialog && (
                        <ActionButton variant="default" denied={denied} onClick={open}>
                          Create the first {noun}
                        </ActionButton>
                      )}
                    </Empty>
                  )
                }
              />
            )}
          </QueryState>
          <LoadMore query={query} />
        </Stack>
      </Paper>
      {isCreating && dialog?.(close)}
    </Page>
  );
}
