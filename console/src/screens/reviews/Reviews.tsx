import { type Api, ApiService } from "@admin/api_pb";
import { EnvironmentService } from "@admin/environment_pb";
import { ReviewService } from "@admin/review_pb";
import { Paper, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { useEnvironment, useRead } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { pageNumber } from "@/screens/subscriptions/paging";
import { ActionButton } from "@/ui/ActionButton";
import { type Column, DataTable, Pager } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Page, Section } from "@/ui/Page";
import { usePaths, useUrlState } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { NONE, Time } from "@/ui/values";

const PAGE_SIZE = 10;

export function Component(): ReactNode {
  const [path, environment, rights] = [usePaths(), useEnvironment(), useRights("environment")];
  const query = useRead(EnvironmentService.method.listEnvironments, {});
  return (
    <Page
      title="Reviews"
      description="Drafts that someone other than their authors must accept before they are deployed."
    >
      <QueryState query={query}>
        {({ environments }) =>
          environments.find(({ id }) => id === environment)?.requiresReview ? (
            <>
              <Queue
                state="IN_REVIEW"
                parameter="waiting"
                title="Waiting for review"
                by="Asked by"
                empty="No draft waits for review"
              />
              <Queue
                state="REQUEST_FOR_CHANGES"
                parameter="returned"
                title="Changes requested"
                by="Requested by"
                empty="No draft needs changes"
              />
            </>
          ) : (
            <Paper withBorder>
              <Empty
                title={`Reviews are off in ${environment}`}
                description="Everyone who may edit an API can also deploy it. An administrator of the environment can turn reviews on."
              >
                {rights.may("SETTINGS", "U") && (
                  <ActionButton variant="default" to={path("environments")}>
                    Open environments
                  </ActionButton>
                )}
              </Empty>
            </Paper>
          )
        }
      </QueryState>
    </Page>
  );
}

interface QueueProps {
  state: string;
  /** Has the page number in the URL. */
  parameter: string;
  title: string;
  by: string;
  empty: string;
}

function Queue({ state, parameter, title, by, empty }: QueueProps): ReactNode {
  const [path, [url, update]] = [usePaths(), useUrlState({ [parameter]: "1" })];
  const page = pageNumber(url[parameter] ?? "");
  const request = { reviewState: state, omitDocuments: true, skip: (page - 1) * PAGE_SIZE, pageSize: PAGE_SIZE };
  const query = useRead(ApiService.method.searchApis, request, { keepPrevious: true });
  const columns: Column<Api>[] = [
    { title: "API", cell: ({ name }) => name, to: ({ id }) => path("apis", id, "deployments"), width: "25%" },
    { title: by, cell: ({ id }) => <ReviewValue api={id} field="actor" />, width: "15%" },
    { title: "Message", cell: ({ id }) => <ReviewValue api={id} field="message" /> },
    { title: "Since", cell: ({ id }) => <ReviewValue api={id} field="timeMs" />, width: 170 },
  ];
  return (
    <Section title={title}>
      <QueryState query={query}>
        {({ apis, totalSize }) => (
          <>
            <DataTable
              label={title}
              rows={apis}
              rowKey={({ id }) => id}
              columns={columns}
              empty={<Empty title={empty} />}
            />
            {(totalSize > PAGE_SIZE || page > 1) && (
              <Pager
                page={page}
                size={PAGE_SIZE}
                total={totalSize}
                onChange={(next) => update({ [parameter]: String(next) })}
              />
            )}
          </>
        )}
      </QueryState>
    </Section>
  );
}

/** The cells of a row share one read. */
function ReviewValue({ api, field }: { api: string; field: "actor" | "message" | "timeMs" }): ReactNode {
  const { data, isPending } = useRead(ReviewService.method.getReview, { api });
  const value = data?.[field];
  return (
    <Text size="sm" lineClamp={2} aria-busy={isPending}>
      {typeof value === "bigint" ? <Time ms={value} /> : value || NONE}
    </Text>
  );
}
