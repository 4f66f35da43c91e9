import { Group, SimpleGrid } from "@mantine/core";
import { Fragment, type ReactNode } from "react";
import { useParams } from "react-router";
import { usePlugins } from "@/client/catalog";
import { Conditional } from "@/editor/Conditional";
import { ExpressionField } from "@/editor/ExpressionField";
import { FormOrYaml } from "@/editor/FormOrYaml";
import { TagsField, TextField } from "@/editor/fields";
import { listAt, type Path, textAt } from "@/editor/json";
import { SchemaForm } from "@/editor/schema/SchemaForm";
import { useManifests } from "@/screens/members/resources";
import { TermsField } from "@/screens/pages/terms";
import { RowActions } from "@/screens/subscriptions/RowActions";
import { ActionButton } from "@/ui/ActionButton";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { useApi } from "../context";
import { Deprecation } from "../design/Deprecation";
import { PlanLimit } from "../design/LimitFields";
import { QUOTA, RATE_LIMIT } from "../design/limits";
import { hasHttpRequests } from "../design/listeners";
import { TagMatchField } from "../design/TagMatchField";
import { usePlanActions } from "./actions";
import { Approval, ExceptedPaths, PlanPaths } from "./PlanFields";
import { PlanStatus, securityName, securityOf } from "./states";

export function Component(): ReactNode {
  const { api, rights, draft } = useApi();
  const [paths, { api: segment = api.id, plan: id }] = [usePaths(), useParams()];
  const [actionsOf, plugins] = [usePlanActions(), usePlugins("security")];
  const groups = useManifests("user-group").data;
  const plans = listAt(draft.document, "plans");
  const index = plans.findIndex((plan) => (textAt(plan, "id") || textAt(plan, "name")) === id);
  const plan = plans[index];
  const back = (
    <ActionButton variant="default" to={paths("apis", segment, "plans")}>
      All plans
    </ActionButton>
  );
  if (plan === undefined) return <Empty title="The draft has no such plan">{back}</Empty>;

  const at = (...path: Path): Path => ["plans", index, ...path];
  const [name, security, { publish, others }] = [textAt(plan, "name"), securityOf(plan), actionsOf(plan)];
  const plugin = plugins.find((candidate) => candidate.id === security);
  const hasRequests = security !== "" && hasHttpRequests(draft.document) && rights.may("GATEWAY_DEFINITION", "R");
  return (
    <>
      <Section
        title={name || "Unnamed plan"}
        description={
          <Group gap="xs" mt={4}>
            <PlanStatus plan={plan} />
            {securityName(security)}
          </Group>
        }
        actions={
          <>
            {back}
            {publish && (
              <ActionButton denied={publish.denied} onClick={publish.onClick}>
                Publish
              </ActionButton>
            )}
            <RowActions name={name} more={others} />
          </>
        }
      />
      <FormOrYaml label="Plan" path={at()}>
        <Section title="Settings">
          <TextField path={at("name")} label="Name" required />
          {hasRequests && (
            <Fragment key={id}>
              <PlanPaths path={at()} isKeyless={security === "key-less"} />
              <ExceptedPaths path={at()} />
              <PlanLimit path={at()} kind={RATE_LIMIT} label="Rate limit" />
              <PlanLimit path={at()} kind={QUOTA} label="Quota" />
            </Fragment>
          )}
          {security !== "key-less" && <Approval path={at()} />}
          <TextField path={at("description")} label="Description" isMultiline />
          {security !== "key-less" && rights.may("DOCUMENTATION", "R") && <TermsField path={at("generalConditions")} />}
          <SimpleGrid cols={2}>
            <TagsField
              path={at("characteristics")}
              label="Characteristics"
              description="Short statements for the portal, such as support by e-mail."
              placeholder="Type and press Enter"
            />
            <TagsField
              path={at("excludedGroups")}
              label="Excluded groups"
              description="Their members cannot see the plan in the portal, or subscribe to it."
              suggestions={groups?.map((group) => group.name)}
            />
          </SimpleGrid>
          <TagsField
            path={at("tags")}
            label="Sharding tags"
            description="Limits the plan to edges with these tags."
            suggestions={api.tags}
          />
          <TagMatchField path={at()} />
          {security && rights.may("GATEWAY_DEFINITION", "R") && (
            <Conditional key={id} part="plan" path={at()}>
              <ExpressionField
                path={at("selectionRule")}
                label="Selection rule"
                description="The plan is skipped unless this expression is true."
                placeholder="{#request.headers.getFirst('X-Tier') == 'gold'}"
                isCode
              />
            </Conditional>
          )}
        </Section>
        {plugin && security !== "key-less" && rights.may("GATEWAY_DEFINITION", "R") && (
          <Section title={`Access: ${securityName(security)}`} description={plugin.description}>
            <SchemaForm plugin={plugin} path={at("security", "configuration")} label="Security configuration" />
          </Section>
        )}
        <Deprecation parent={at()} noun="plan" />
      </FormOrYaml>
    </>
  );
}
