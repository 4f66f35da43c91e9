import type { ReactNode } from "react";
import { useParams } from "react-router";
import { getIn, type Json, listAt, setIn, textAt } from "@/editor/json";
import { RowActions } from "@/screens/subscriptions/RowActions";
import { ActionButton } from "@/ui/ActionButton";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { usePaths, useUrlState } from "@/ui/paths";
import { NONE, Tags } from "@/ui/values";
import { useApi } from "../context";
import { deniedChange } from "../deployments/release";
import { findInPlan, limitOf, QUOTA, RATE_LIMIT } from "../design/limits";
import { usePlanActions } from "./actions";
import { NewPlanDialog } from "./NewPlanDialog";
import { StillOpen } from "./PlanFields";
import { PlanStatus, securityName, securityOf } from "./states";

export function Component(): ReactNode {
  const context = useApi();
  const { api, rights, draft } = context;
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
    { title: "Access", cell: (plan) => securityName(securityOf(plan)) },
    { title: "Paths", cell: (plan) => listAt(plan, "paths").join(", ") || "All" },
    { title: "Limits", cell: limits },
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
        <ActionButton denied={deniedChange(context, "PLAN")} onClick={() => update({ dialog: "new" })}>
          New plan
        </ActionButton>
      }
    >
      <StillOpen plans={plans} />
      <DataTable
        label="Plans"
        rows={plans}
        rowKey={(plan) => textAt(plan, "id") || textAt(plan, "name")}
        columns={columns}
        empty={<Empty title="No plans yet" description="Add one, so that clients can use this API." />}
      />
      {dialog === "new" && !deniedChange(context, "PLAN") && (
        <NewPlanDialog onClose={() => update({ dialog: "" }, { replace: true })} />
      )}
    </Section>
  );
}

function approval(plan: Json): string {
  return textAt(plan, "validation").toLowerCase() !== "auto" && securityOf(plan) !== "key-less" ? "Needed" : NONE;
}

function limits(plan: Json): string {
  const found = [RATE_LIMIT, QUOTA].flatMap((kind) => {
    const path = findInPlan(plan, kind);
    return (path && limitOf(getIn(plan, path), kind)) ?? [];
  });
  return found.map(({ count, period }) => `${count.toLocaleString("en")} per ${period}`).join(", ") || NONE;
}
