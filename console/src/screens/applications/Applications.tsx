import { type Application, ApplicationService } from "@admin/application_pb";
import { Code, Paper, Stack, Text, Textarea, TextInput } from "@mantine/core";
import type { ReactNode } from "react";
import { useNavigate } from "react-router";
import { useRead, useWrite } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { pageNumber } from "@/screens/subscriptions/paging";
import { ActionButton } from "@/ui/ActionButton";
import { type Column, DataTable, Pager, SearchInput } from "@/ui/DataTable";
import { FormDialog } from "@/ui/dialogs";
import { Empty } from "@/ui/Empty";
import { Page } from "@/ui/Page";
import { usePaths, useUrlState } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { NONE, Time } from "@/ui/values";

const PAGE_SIZE = 25;

export function Component(): ReactNode {
  const [path, rights] = [usePaths(), useRights("environment")];
  const [url, update] = useUrlState({ q: "", page: "1", dialog: "" });
  const page = pageNumber(url.page);
  const request = { query: url.q, skip: (page - 1) * PAGE_SIZE, pageSize: PAGE_SIZE };
  const query = useRead(ApplicationService.method.searchApplications, request, { keepPrevious: true });
  const columns: Column<Application>[] = [
    { title: "Name", cell: ({ name }) => name, to: ({ id }) => path("applications", id) },
    {
      title: "Description",
      cell: ({ description }) => (
        <Text size="sm" lineClamp={2}>
          {description || NONE}
        </Text>
      ),
    },
    { title: "Client ID", cell: ({ clientId }) => (clientId ? <Code>{clientId}</Code> : NONE) },
    { title: "Certificate", cell: ({ clientCertificate }) => (clientCertificate ? "Yes" : NONE) },
    { title: "Created", cell: ({ createdMs }) => <Time ms={createdMs} /> },
  ];
  const empty =
    url.q || page > 1 ? (
      <Empty title="No application matches">
        <ActionButton variant="default" onClick={() => update({ q: "", page: "1" })}>
          Show all
        </ActionButton>
      </Empty>
    ) : (
      <Empty
        title="No applications yet"
        description="Create one for each client, and subscribe it to the plans that it needs."
      />
    );
  return (
    <Page
      title="Applications"
      description="The consumers of APIs. They subscribe to plans."
      actions={
        <ActionButton denied={rights.denied("APPLICATION", "C")} onClick={() => update({ dialog: "new" })}>
          New application
        </ActionButton>
      }
    >
      <Paper withBorder p="md">
        <Stack gap="sm">
          <SearchInput
            label="Search applications"
            value={url.q}
            onChange={(q) => update({ q, page: "1" }, { replace: true })}
          />
          <QueryState query={query}>
            {({ applications, totalSize }) => (
              <>
                <DataTable
                  label="Applications"
                  rows={applications}
                  rowKey={({ id }) => id}
                  columns={columns}
                  empty={empty}
                />
                <Pager
                  page={page}
                  size={PAGE_SIZE}
                  total={totalSize}
                  onChange={(next) => update({ page: String(next) })}
                />
              </>
            )}
          </QueryState>
        </Stack>
      </Paper>
      {url.dialog === "new" && <CreateDialog onClose={() => update({ dialog: "" }, { replace: true })} />}
    </Page>
  );
}

function CreateDialog({ onClose }: { onClose(): void }): ReactNode {
  const [path, navigate] = [usePaths(), useNavigate()];
  const write = useWrite(ApplicationService.method.createApplication, {
    inlineError: true,
    success: "Application created",
    onSuccess: ({ id }) => navigate(path("applications", id), { replace: true }),
  });
  const submit = (values: FormData) => {
    const text = (name: string) => String(values.get(name));
    write.mutate({ name: text("name"), description: text("description"), clientId: text("clientId") });
  };
  return (
    <FormDialog title="New application" action="Create" write={write} onClose={onClose} onSubmit={submit}>
      <TextInput name="name" label="Name" required maxLength={128} data-autofocus />
      <Textarea name="description" label="Description" autosize minRows={2} maxRows={6} />
      <TextInput name="clientId" label="Client ID" description="For JWT and OAuth2 plans" />
    </FormDialog>
  );
}
