import { Alert, Anchor, Button, Group, NativeSelect } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { LoadMore } from "@/ui/DataTable";
import { Section } from "@/ui/Page";
import { ErrorAlert } from "@/ui/QueryState";
import { CreateDialog } from "../applications/CreateDialog";
import { useApplications } from "../applications/reading";
import { usePaths } from "../paths";

/** The field `application` of a form. */
export function ApplicationChoice({ security }: { security: string }): ReactNode {
  const [query, path] = [useApplications(), usePaths()];
  const [[chosen, setChosen], [isCreating, setIsCreating]] = [useState(""), useState(false)];
  const applications = query.data ?? [];
  const application = applications.find(({ id }) => id === chosen) ?? applications[0];
  const missing =
    (["jwt", "oauth2"].includes(security) && !application?.clientId && "client ID") ||
    (security === "mtls" && !application?.clientCertificate && "client certificate");
  const options = applications.map(({ id, name }) => ({ value: id, label: name }));
  return (
    <Section title="Choose an application" description="The subscription, its credentials and its usage belong to it.">
      <ErrorAlert error={query.error} onRetry={query.refetch} />
      <Group gap="xs" aria-busy={query.isPending}>
        <NativeSelect
          name="application"
          aria-label="Application"
          required
          flex="0 1 320px"
          data={application ? options : [{ value: "", label: query.isPending ? "" : "You have no application yet" }]}
          value={application?.id ?? ""}
          onChange={(event) => setChosen(event.currentTarget.value)}
        />
        <Button variant="default" onClick={() => setIsCreating(true)}>
          New application
        </Button>
        <LoadMore query={query} />
      </Group>
      {application && missing && (
        <Alert color="yellow">
          This plan needs a {missing}. Add one in the{" "}
          <Anchor
            component={Link}
            to={path("applications", application.id, "settings")}
            inherit
            c="inherit"
            underline="always"
          >
            settings of {application.name}
          </Anchor>
          .
        </Alert>
      )}
      {isCreating && (
        <CreateDialog
          onClose={() => setIsCreating(false)}
          onCreated={(id) => {
            setChosen(id);
            setIsCreating(false);
          }}
        />
      )}
    </Section>
  );
}
