import { NativeSelect, Text, TextInput } from "@mantine/core";
import type { ReactNode } from "react";
import { useNavigate, useParams } from "react-router";
import { usePlugins } from "@/client/catalog";
import { getIn, type Json, listAt, setIn, textAt } from "@/editor/json";
import { RowActions } from "@/screens/subscriptions/RowActions";
import { ActionButton } from "@/ui/ActionButton";
import { type Column, DataTable } from "@/ui/DataTable";
import { FormDialog } from "@/ui/dialogs";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { usePaths, useUrlState } from "@/ui/paths";
import { NONE, Tags } from "@/ui/values";
import { useApi } from "../context";
import { usePlanActions } from "./actions";
import { PlanStatus, securityName, securityOf } from "./states";

export function Component(): ReactNode {
  const { api, rights, draft } = useApi();
  const [path, { api: segment = api.id }] = [usePaths(), useParams()];
  const [{ dialog }, update] = useUrlState({ dialog: "" });
  const actionsOf = usePlanActions();
  const plans = listAt(draft.document, "plans");
  const denied =
    rights.denied("PLAN", "U") ?? (draft.isReadOnly ? "Needs the permission to edit the definition" : undefined);
  const to = (id: string) => path("apis", segment, "plans", id);

  const move = (plan: Json, index: number) => {
    const moved = plans.filter((other) => other !== plan).toSpliced(index, 0, plan);
    // Imported plans also state their position in a field.
    const renumber = (one: Json, position: number) =>
      getIn(one, ["order"]) === undefined ? one : (setIn(one, ["order"], position + 1) ?? one);
    draft.set(["plans"], moved.map(renumber));
  };
  const actions = (plan: Json) => {
    const [{ publish, others }, index] = [actionsOf(plan), plans.indexOf(plan)];
    return (
      <RowActions
        name={textAt(plan, "name")}
        first={publish}
        more={[
          index > 0 && { label: "Move up", denied, onClick: () => move(plan, index - 1) },
          index < plans.length - 1 && { label: "Move down", denied, onClick: () => move(plan, index + 1) },
          ...others,
        ]}
      />
    );
  };
  const columns: Column<Json>[] = [
    {
      title: "Name",
      cell: (plan) => textAt(plan, "name") || "Unnamed",
      to: (plan) => to(textAt(plan, "id") || textAt(plan, "name")),
    },
    { title: "Security", cell: (plan) => securityName(securityOf(plan)) },
    { title: "Status", cell: (plan) => <PlanStatus plan={plan} /> },
    { title: "Approval", cell: approval },
    { title: "Tags", cell: (plan) => <Tags tags={listAt(plan, "tags").map((tag) => textAt(tag))} /> },
    { title: "", cell: actions },
  ];
  return (
    <Section
      title="Plans"
      description="A request gets the first plan whose credential it has: mutual TLS, JWT, OAuth2, API key, then keyless."
      actions={
        <ActionButton denied={denied} onClick={() => update({ dialog: "new" })}>
          New plan
        </ActionButton>
      }
    >
      <DataTable
        label="Plans"
        rows={plans}
        rowKey={(plan) => textAt(plan, "id") || textAt(plan, "name")}
        columns={columns}
        empty={
          <Empty title="No plans yet" description="Add a plan and publish it, so that clients can use this API." />
        }
      />
      {dialog === "new" && !denied && (
        <NewPlanDialog to={to} onClose={() => update({ dialog: "" }, { replace: true })} />
      )}
    </Section>
  );
}

function approval(plan: Json): string {
  if (securityOf(plan) === "key-less") return NONE;
  return textAt(plan, "validation").toLowerCase() === "manual" ? "Manual" : "Automatic";
}

function NewPlanDialog({ to, onClose }: { to(id: string): string; onClose(): void }): ReactNode {
  const [{ api, draft }, navigate, plugins] = [useApi(), useNavigate(), usePlugins("security")];
  const listeners = listAt(draft.document, "listeners").map((listener) => textAt(listener, "type").toLowerCase());
  const types = [...new Set(["api-key", ...plugins.map(({ id }) => id), ...(api.type === "message" ? [""] : [])])];
  const add = (values: FormData) => {
    const [id, name, type] = [crypto.randomUUID(), String(values.get("name")), String(values.get("security"))];
    const plan = { id, name, status: "staging", ...(type ? { security: { type } } : { mode: "push" }) };
    draft.set(["plans"], [...listAt(draft.document, "plans"), plan]);
    navigate(to(id), { replace: true });
  };
  return (
    <FormDialog title="New plan" action="Continue" onClose={onClose} onSubmit={add}>
      <TextInput name="name" label="Name" required data-autofocus />
      <NativeSelect
        name="security"
        label="Security"
        data={types.map((type) => ({ value: type, label: type ? securityName(type) : "Push to a webhook" }))}
        defaultValue={listeners.join() === "subscription" ? "" : "api-key"}
      />
      <Text size="sm" c="dimmed">
        The security cannot change later, because clients rely on it. Edges do not serve the plan until it is published
        and deployed.
      </Text>
    </FormDialog>
  );
}
