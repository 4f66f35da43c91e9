import type { ReactNode } from "react";
import { useRights } from "@/client/permissions";
import { SelectField, TextField } from "@/editor/fields";
import { listAt, textAt } from "@/editor/json";
import { type Manifest, useManifests } from "@/screens/members/resources";
import { usePaths } from "@/ui/paths";
import { NONE, Tags } from "@/ui/values";
import { ListPage } from "../ListPage";
import { CreateDialog } from "../manifests/CreateDialog";
import { BUILT_IN, SCOPES } from "./scopes";

const SCOPE_OPTIONS = Object.entries(SCOPES).map(([value, { label }]) => ({ value, label }));

const scopeOf = ({ document }: Manifest) => SCOPES[textAt(document, "scope").toUpperCase()]?.label ?? "";
const describe = ({ id, document }: Manifest) => BUILT_IN[id] ?? textAt(document, "description");

export function Component(): ReactNode {
  const path = usePaths();
  return (
    <ListPage
      title="Roles"
      description="Sets of permissions that a member holds in the organisation, an environment, an API or an application."
      noun="role"
      query={useManifests("role")}
      rowKey={({ id }) => id}
      searched={(role) => [role.name, scopeOf(role), describe(role)]}
      columns={[
        { title: "Name", cell: ({ name }) => name, to: ({ id }) => path("roles", id) },
        { title: "Scope", cell: scopeOf },
        { title: "Kind", cell: ({ etag }) => (etag ? "Custom" : "Built in"), width: 84 },
        { title: "Description", cell: (role) => describe(role) || NONE },
        { title: "Confined to", cell: ({ document }) => <Tags tags={listAt(document, "tags").map(String)} /> },
      ]}
      denied={useRights("organization").denied("ROLE", "C")}
      dialog={(onClose) => (
        <CreateDialog kind="Role" area="roles" template={{ scope: "API" }} onClose={onClose}>
          <SelectField
            path={["scope"]}
            label="Scope"
            description="Where it is granted. The name and the scope cannot change."
            required
            options={SCOPE_OPTIONS}
          />
          <TextField path={["description"]} label="Description" />
        </CreateDialog>
      )}
    />
  );
}
