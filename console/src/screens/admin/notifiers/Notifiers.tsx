import type { ReactNode } from "react";
import { useRights } from "@/client/permissions";
import { ListPage } from "../ListPage";
import { destination, NewNotifier, useColumns, useNotifiers } from "./list";

export function Component(): ReactNode {
  return (
    <ListPage
      title="Notifiers"
      description="They send events of APIs, subscriptions, reviews and alerts to a webhook or by e-mail."
      noun="notifier"
      query={useNotifiers()}
      rowKey={({ id }) => id}
      searched={({ name, spec }) => [name, destination(spec)]}
      columns={useColumns()}
      denied={useRights("environment").denied("NOTIFICATION", "C")}
      dialog={(onClose) => <NewNotifier onClose={onClose} />}
    />
  );
}
