import { ApiService } from "@admin/api_pb";
import { Paper } from "@mantine/core";
import type { ReactNode } from "react";
import { useWrite } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { textAt } from "@/editor/json";
import { manifest } from "@/editor/useDraft";
import { useManifests } from "@/screens/members/resources";
import { ActionButton } from "@/ui/ActionButton";
import { DataTable } from "@/ui/DataTable";
import { confirm } from "@/ui/dialogs";
import { Empty } from "@/ui/Empty";
import { Page, Section } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { UploadButton } from "@/ui/UploadButton";
import { NONE } from "@/ui/values";
import { ALL_PAGES, FORMATS } from "./formats";

export function Component(): ReactNode {
  const [query, path, denied] = [
    useManifests("ruleset"),
    usePaths(),
    useRights("environment").denied("QUALITY_RULE", "C"),
  ];
  return (
    <Page
      title="Rulesets"
      description="Spectral rulesets that score every API of the environment, in addition to the built-in rules."
      actions={
        <ActionButton denied={denied} to={path("new-ruleset")}>
          New ruleset
        </ActionButton>
      }
    >
      <Paper withBorder p="md">
        <QueryState query={query}>
          {(rows) => (
            <DataTable
              label="Rulesets"
              rows={rows.toSorted((a, b) => a.name.localeCompare(b.name))}
              rowKey={({ id }) => id}
              columns={[
                { title: "Name", cell: ({ name }) => name, to: ({ id }) => path("rulesets", id), width: "30%" },
                {
                  title: "Checks",
                  cell: ({ document: { format } }) =>
                    FORMATS.find(({ value }) => value === format)?.label ?? String(format ?? ALL_PAGES),
                },
                { title: "Description", cell: ({ document }) => textAt(document, "description") || NONE },
              ]}
              empty={<Empty title="No rulesets yet" description="Only the built-in rules apply." />}
            />
          )}
        </QueryState>
      </Paper>
      <Functions denied={denied} />
    </Page>
  );
}

function Functions({ denied }: { denied: string | undefined }): ReactNode {
  const [query, path] = [useManifests("ruleset-function"), usePaths()];
  const write = useWrite(ApiService.method.apply, { success: ({ results }) => `${results[0]?.name} stored` });
  const upload = (payload: string, name: string) => {
    const text = manifest("RulesetFunction", { document: { name, payload }, etag: "" });
    const onConfirm = () => write.mutate({ textDocuments: [{ name, text }] });
    if (!query.data?.some(({ id }) => id === name)) return onConfirm();
    confirm({ title: `Replace ${name}?`, message: "Rulesets call the new one at once.", action: "Replace", onConfirm });
  };
  return (
    <Section
      title="Functions"
      description="JavaScript files that rulesets name under “functions”. Upload them before the ruleset."
      actions={
        <UploadButton denied={denied} loading={write.isPending} onText={upload}>
          Upload a function
        </UploadButton>
      }
    >
      <QueryState query={query}>
        {(rows) => (
          <DataTable
            label="Functions"
            rows={rows}
            rowKey={({ id }) => id}
            columns={[{ title: "Name", cell: ({ name }) => name, to: ({ id }) => path("rulesets", "functions", id) }]}
            empty={<Empty title="No functions yet" />}
          />
        )}
      </QueryState>
    </Section>
  );
}
