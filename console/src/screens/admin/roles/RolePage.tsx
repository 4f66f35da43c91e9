import { Checkbox, SimpleGrid, Switch, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { useParams } from "react-router";
import { useRights } from "@/client/permissions";
import { useEditor } from "@/editor/context";
import { FormOrYaml } from "@/editor/FormOrYaml";
import { TagsField, TextField } from "@/editor/fields";
import { textAt } from "@/editor/json";
import { useManifests } from "@/screens/members/resources";
import { DataTable } from "@/ui/DataTable";
import { Section } from "@/ui/Page";
import { useUrlState } from "@/ui/paths";
import { ManifestPage } from "../manifests/ManifestPage";
import { ACTIONS, allows, withAction } from "./permissions";
import { BUILT_IN, SCOPES } from "./scopes";

export function Component(): ReactNode {
  const [{ id = "" }, rights] = [useParams(), useRights("organization")];
  return (
    <ManifestPage
      kind="role"
      manifestKind="Role"
      resource={id}
      list={["Roles", "roles"]}
      deletion="A role can be deleted only while no member has it."
      denied={(action) => rights.denied("ROLE", action)}
    >
      <FormOrYaml label="Role">
        <Settings builtIn={BUILT_IN[id]} />
        <Matrix />
      </FormOrYaml>
    </ManifestPage>
  );
}

function useScope() {
  return SCOPES[textAt(useEditor().document, "scope").toUpperCase()];
}

function Settings({ builtIn }: { builtIn?: string }): ReactNode {
  const scope = useScope();
  return (
    <Section title={`${scope?.label ?? "Unknown"} role`} description={builtIn}>
      {!builtIn && (
        <SimpleGrid cols={{ base: 1, sm: 2 }}>
          <TextField path={["description"]} label="Description" />
          {scope?.hasTags && (
            <TagsField
              path={["tags"]}
              label="Sharding tags"
              description="If there are any, its holders can change only APIs whose tags are all among them."
            />
          )}
        </SimpleGrid>
      )}
    </Section>
  );
}

function Matrix(): ReactNode {
  const [{ document, set, isReadOnly }, scope] = [useEditor(), useScope()];
  const [{ all }, update] = useUrlState({ all: "" });
  const fullRole = useManifests("role").data?.find(({ id }) => id === scope?.fullRole);
  const effects = scope?.effects ?? {};
  const names = new Set([...Object.keys(effects), ...(all ? Object.keys(fullRole?.document.permissions ?? {}) : [])]);
  const actions = Object.entries(ACTIONS).map(([letter, title]) => ({
    title,
    width: 72,
    cell: (name: string) => (
      <Checkbox
        aria-label={`${title} ${name}`}
        disabled={isReadOnly}
        checked={allows(document.permissions, name, letter)}
        onChange={(event) =>
          set(["permissions"], withAction(document.permissions, name, letter, event.currentTarget.checked))
        }
      />
    ),
  }));
  return (
    <Section
      title="Permissions"
      actions={
        <Switch
          label="Show those without an effect"
          checked={all !== ""}
          onChange={(event) => update({ all: event.currentTarget.checked ? "true" : "" }, { replace: true })}
        />
      }
    >
      <DataTable
        label="Permissions"
        rows={[...names]}
        rowKey={(name) => name}
        columns={[
          { title: "Permission", cell: (name) => name, width: 200 },
          ...actions,
          {
            title: "Covers",
            cell: (name) => (
              <Text size="sm" c="dimmed">
                {effects[name] ?? "Nothing; accepted as in Gravitee"}
              </Text>
            ),
          },
        ]}
        empty={null}
      />
    </Section>
  );
}
