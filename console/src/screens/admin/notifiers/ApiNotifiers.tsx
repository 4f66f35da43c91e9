import { useDisclosure } from "@mantine/hooks";
import type { ReactNode } from "react";
import { useRights } from "@/client/permissions";
import { useApi } from "@/screens/api/context";
import { ActionButton } from "@/ui/ActionButton";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { QueryState } from "@/ui/QueryState";
import { NewNotifier, useColumns, useNotifiers } from "./list";

export function Component(): ReactNode {
  const [{ api, rights }, query, columns] = [useApi(), useNotifiers(), useColumns()];
  const denied = useRights("environment").denied("NOTIFICATION", "C") && rights.denied("NOTIFICATION", "C");
  const [isCreating, { open, close }] = useDisclosure();
  return (
    <Section
      title="Notifiers"
      description="They send the events of this API to a webhook or by e-mail. Those of the environment are not listed here."
      actions={
        <ActionButton denied={denied} onClick={open}>
          New notifier
        </ActionButton>
      }
    >
      <QueryState query={query}>
        {(rows) => (
          <DataTable
            label="Notifiers"
            rows={rows.filter(({ spec }) => spec.api === api.name)}
            rowKey={({ id }) => id}
            columns={columns}
            empty={<Empty title="No notifiers yet" />}
          />
        )}
      </QueryState>
      {isCreating && <NewNotifier api={api.id} onClose={close} />}
    </Section>
  );
}
