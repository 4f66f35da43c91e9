import { type ScoreChange, ScoreService, type TryRulesetResponse } from "@admin/score_pb";
import { Button, Drawer, Stack, Text } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useRead } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { useEditor } from "@/editor/context";
import { textAt } from "@/editor/json";
import { ActionButton } from "@/ui/ActionButton";
import { DataTable } from "@/ui/DataTable";
import { Section } from "@/ui/Page";
import { QueryState } from "@/ui/QueryState";
import { Details } from "@/ui/values";
import { Pending, Score } from "./parts";
import { Report } from "./Report";

type Request = { ruleset: string; format: string; payload: string };

/** Shows what the ruleset of the surrounding editor would change. An edit removes the result. */
export function Trial(): ReactNode {
  const [{ document }, rights, [tried, setTried]] = [useEditor(), useRights("environment"), useState<Request>()];
  const request = {
    ruleset: textAt(document, "id"),
    format: textAt(document, "format"),
    payload: textAt(document, "payload"),
  };
  const isCurrent = tried?.format === request.format && tried.payload === request.payload;
  return (
    <Section
      title="Trial"
      description="How the scores would change with these rules. Nothing is stored."
      actions={
        <ActionButton variant="default" denied={rights.denied("QUALITY_RULE", "U")} onClick={() => setTried(request)}>
          Try on all APIs
        </ActionButton>
      }
    >
      {isCurrent && <Result request={tried} />}
    </Section>
  );
}

function Result({ request }: { request: Request }): ReactNode {
  const [opened, setOpened] = useState<ScoreChange>();
  const query = useRead(ScoreService.method.tryRuleset, request, { isIncomplete: ({ pending }) => pending > 0 });
  return (
    <QueryState query={query}>
      {(trial) => (
        <>
          <Totals trial={trial} />
          <DataTable
            label="Changes"
            rows={trial.changes}
            rowKey={({ apiId }) => apiId}
            columns={[
              { title: "API", cell: ({ apiName }) => apiName },
              { title: "Now", cell: ({ before }) => <Score summary={before} /> },
              { title: "With these rules", cell: ({ after }) => <Score summary={after} /> },
              {
                title: "",
                cell: (change) => (
                  <Button
                    variant="subtle"
                    size="compact-sm"
                    aria-label={`Findings of ${change.apiName}`}
                    onClick={() => setOpened(change)}
                  >
                    Findings
                  </Button>
                ),
              },
            ]}
            empty={trial.pending === 0 && <Text size="sm">No score would change.</Text>}
          />
          {opened && (
            <Drawer
              opened
              position="right"
              size={900}
              title={`${opened.apiName} with these rules`}
              onClose={() => setOpened(undefined)}
            >
              <ApiFindings request={request} api={opened.apiId} />
            </Drawer>
          )}
        </>
      )}
    </QueryState>
  );
}

function Totals({
  trial: { before, after, changed, totalSize, blocked, pending },
}: {
  trial: TryRulesetResponse;
}): ReactNode {
  return (
    <>
      <Details
        items={[
          ["APIs that change", `${changed.toLocaleString()} of ${totalSize.toLocaleString()}`],
          ["Mean score now", before && `${before.score} %`],
          ["With these rules", after && `${after.score} %`],
          ["Would fall below the minimum", blocked.toLocaleString()],
        ]}
      />
      <Pending pending={pending} total={totalSize} />
    </>
  );
}

function ApiFindings({ request, api }: { request: Request; api: string }): ReactNode {
  const query = useRead(ScoreService.method.tryRuleset, { ...request, api });
  return <QueryState query={query}>{({ report }) => <Stack>{report && <Report report={report} />}</Stack>}</QueryState>;
}
