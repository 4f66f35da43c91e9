import { ConsumerService } from "@portal/consumer_pb";
import type { ReactNode } from "react";
import { useWrite } from "@/client/calls";
import { FormDialog } from "@/ui/dialogs";
import { ApplicationFields, applicationOf } from "./ApplicationFields";

export function CreateDialog({ onCreated, onClose }: { onCreated(id: string): void; onClose(): void }): ReactNode {
  const write = useWrite(ConsumerService.method.createApplication, { inlineError: true });
  // This runs after the list is read again, so the list has the application.
  const submit = (values: FormData) => write.mutate(applicationOf(values), { onSuccess: ({ id }) => onCreated(id) });
  return (
    <FormDialog title="New application" action="Create" write={write} onClose={onClose} onSubmit={submit}>
      <ApplicationFields />
    </FormDialog>
  );
}
