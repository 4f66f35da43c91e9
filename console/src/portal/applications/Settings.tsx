import { Button, Group, Stack } from "@mantine/core";
import { ConsumerService } from "@portal/consumer_pb";
import { type FormEvent, type ReactNode, useState } from "react";
import { useNavigate } from "react-router";
import { useWrite } from "@/client/calls";
import { confirm } from "@/ui/dialogs";
import { Section } from "@/ui/Page";
import { ErrorAlert } from "@/ui/QueryState";
import { usePaths } from "../paths";
import { ApplicationFields, applicationOf } from "./ApplicationFields";
import { useApplication } from "./reading";

export function Component(): ReactNode {
  const [path, navigate] = [usePaths(), useNavigate()];
  // A change by another member is not overwritten: the form keeps the version that it started from.
  const [application, setApplication] = useState(useApplication());
  const { id, name, etag } = application;
  const save = useWrite(ConsumerService.method.updateApplication, {
    inlineError: true,
    success: "Application saved",
    onSuccess: setApplication,
  });
  const remove = useWrite(ConsumerService.method.deleteApplication, {
    success: "Application deleted",
    onSuccess: () => navigate(path("applications")),
  });
  const submit = (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault();
    save.mutate({ application: id, ifMatch: etag, ...applicationOf(new FormData(event.currentTarget)) });
  };
  const askToDelete = () =>
    confirm({
      title: `Delete ${name}?`,
      message: "Its subscriptions and keys stop working at once. This cannot be undone.",
      action: "Delete application",
      typed: name,
      onConfirm: () => remove.mutate({ application: id }),
    });
  return (
    <Stack maw={720}>
      <Section title="Settings">
        <form onSubmit={submit}>
          <Stack>
            <ApplicationFields application={application} />
            <ErrorAlert error={save.error} />
            <Group>
              <Button type="submit" loading={save.isPending}>
                Save
              </Button>
            </Group>
          </Stack>
        </form>
      </Section>
      <Section
        title="Delete this application"
        description="This also deletes its subscriptions and keys."
        actions={
          <Button color="red" variant="outline" loading={remove.isPending} onClick={askToDelete}>
            Delete
          </Button>
        }
      />
    </Stack>
  );
}
