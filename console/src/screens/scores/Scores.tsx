import { type ApiScore, ScoreService } from "@admin/score_pb";
import { Paper, Stack } from "@mantine/core";
import type { ReactNode } from "react";
import { useRead } from "@/client/calls";
import { DataTable, Pager } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Page, Section } from "@/ui/Page";
import { usePaths, useUrlState } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { Details, NONE, Status } from "@/ui/values";
import { COUNTS, counts, Pending, Score } from "./parts";

const SIZE = 50;

export function Component(): ReactNode {
  const [[state, update], path] = [useUrlState({ page: "1" }), usePaths()];
  const page = Math.max(1, Math.trunc(Number(state.page)) || 1);
  const query = useRead(
    ScoreService.method.listScores,
    { pageSize: SIZE, skip: (page - 1) * SIZE, lowestFirst: true },
    { keepPrevious: true, isIncomplete: ({ pending }) => pending > 0 },
  );
  return (
    <Page title="Scores" description="The draft and the pages of each API, checked with the rulesets. Lowest first.">
      <QueryState query={query}>
        {({ apis, overview, pending, totalSize, minimumScore }) => (
          <>
            <Section
              title="All APIs"
              actions={<Score summary={overview} />}
              description={minimumScore > 0 && `A deployment needs ${minimumScore} %.`}
            >
              <Details items={counts(overview)} />
              <Pending pending={pending} total={totalSize} />
            </Section>
            <Paper withBorder p="md">
              <Stack gap="sm">
                <DataTable
                  label="Scores"
                  rows={apis}
                  rowKey={({ apiId }) => apiId}
                  columns={[
                    { title: "API", cell: ({ apiName }) => apiName, to: ({ apiId }) => path("apis", apiId, "score") },
                    {
                      title: "Score",
                      cell: ({ summary }) =>
                        summary ? (
                          <Score summary={summary} minimum={minimumScore} />
                        ) : (
                          <Status tone="pending">Pending</Status>
                        ),
                    },
                    ...COUNTS.map(([title, field]) => ({
                      title,
                      align: "right" as const,
                      cell: ({ summary }: ApiScore) => summary?.[field].toLocaleString() ?? NONE,
                    })),
                  ]}
                  empty={<Empty title="No APIs yet" description="Every API is scored as soon as it is stored." />}
                />
                <Pager page={page} size={SIZE} total={totalSize} onChange={(next) => update({ page: String(next) })} />
              </Stack>
            </Paper>
          </>
        )}
      </QueryState>
    </Page>
  );
}
