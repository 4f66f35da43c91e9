import type { ReactNode } from "react";
import { useRights } from "@/client/permissions";
import { textAt } from "@/editor/json";
import { useManifests } from "@/screens/members/resources";
import { usePaths } from "@/ui/paths";
import { NONE, Tags } from "@/ui/values";
import { ListPage } from "../ListPage";
import { CreateDialog } from "../manifests/CreateDialog";
import { GroupFields } from "./GroupFields";

export function Component(): ReactNode {
  const path = usePaths();
  return (
    <ListPage
      title="Groups"
      description="The members of a group share its roles."
      noun="group"
      query={useManifests("user-group")}
      rowKey={({ id }) => id}
      searched={({ name, document }) => [name, textAt(document, "description")]}
      columns={[
        { title: "Name", cell: ({ name }) => name, to: ({ id }) => path("groups", id) },
        { title: "Description", cell: ({ document }) => textAt(document, "description") || NONE },
        { title: "Default API role", cell: ({ document }) => <Tags tags={[textAt(document, "apiRole") || "USER"]} /> },
      ]}
      denied={useRights("organization").denied("USER", "C")}
      dialog={(onClose) => (
        <CreateDialog kind="Group" area="groups" template={{}} onClose={onClose}>
          <GroupFields />
        </CreateDialog>
      )}
    />
  );
}
