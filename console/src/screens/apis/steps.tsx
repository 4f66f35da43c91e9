/** The steps of the wizard that creates an API. */

import { Group, NativeSelect, Radio, SimpleGrid, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { useEditor } from "@/editor/context";
import { FormOrYaml } from "@/editor/FormOrYaml";
import { TextField } from "@/editor/fields";
import { formatPath, getIn, type Json, listAt, type Path, textAt } from "@/editor/json";
import { Details } from "@/ui/values";
import { ENDPOINTS, ENTRYPOINTS, KEEP_HOST, MESSAGE_ENDPOINTS } from "../api/design/connectors";
import { EntrypointChoice, ListenerAddress } from "../api/design/ListenerFields";
import { LlmModels } from "../api/design/LlmFields";
import { entrypointTypes, typeOf } from "../api/design/listeners";
import { PluginForm } from "../api/design/PluginForm";
import { Disclosure, Settings } from "../api/design/Settings";
import { NO_HELP, settingsOf } from "../api/design/setting";
import { Budget, describeBudget, ProviderKey } from "./llm";
import { type ApiKind, brokerGroup, ENDPOINT, GROUP, isPush, kindOf, template } from "./templates";

const KINDS: Record<ApiKind, [title: string, description: string]> = {
  http: ["HTTP proxy", "Forwards REST, gRPC and WebSocket calls to a service."],
  message: ["Message", "Connects HTTP, SSE, WebSocket and webhook clients to a broker."],
  kafka: ["Kafka", "Kafka clients connect to an edge as if it were their cluster."],
  tcp: ["TCP proxy", "Forwards TLS connections by host name, such as to a database."],
  "llm-proxy": ["LLM proxy", "Forwards calls to language models, within a budget of tokens."],
  "mcp-proxy": ["MCP proxy", "Forwards calls to an MCP server, with access rules per tool."],
};
const SECURITY = new Map(
  Object.entries({ "key-less": "Keyless", "api-key": "API key", jwt: "JSON Web Token", mtls: "Client certificate" }),
);
const APPROVAL = [
  { value: "auto", label: "Automatic" },
  { value: "manual", label: "By an owner of the API" },
];

const [ofApi, ofPlan] = [settingsOf("api"), settingsOf("plan")];
const REQUIRED = { ...NO_HELP, required: true };

function Basics(): ReactNode {
  const { document, set } = useEditor();
  return (
    <>
      <Radio.Group
        label="Type"
        value={kindOf(document)}
        onChange={(kind) => set([], { ...document, ...template(kind as ApiKind) })}
      >
        <SimpleGrid cols={{ base: 1, xs: 2 }} spacing="sm" mt={4}>
          {Object.entries(KINDS).map(([kind, [title, description]]) => (
            <Radio.Card key={kind} value={kind} p="sm">
              <Group wrap="nowrap" align="flex-start" gap="sm" h="100%">
                <Radio.Indicator size="xs" mt={2} />
                <div>
                  <Text size="sm" fw={600}>
                    {title}
                  </Text>
                  <Text size="sm" c="dimmed">
                    {description}
                  </Text>
                </div>
              </Group>
            </Radio.Card>
          ))}
        </SimpleGrid>
      </Radio.Group>
      <Settings path={[]} settings={[ofApi("name", "Name", REQUIRED), ofApi("apiVersion", "Version", REQUIRED)]} />
      <TextField path={["description"]} label="Description" isMultiline />
    </>
  );
}

function Entrypoints(): ReactNode {
  const { document } = useEditor();
  return (
    <>
      {kindOf(document) === "message" && <EntrypointChoice />}
      {listAt(document, "listeners").map((listener, index) => (
        <ListenerAddress key={typeOf(listener)} path={["listeners", index]} type={typeOf(listener)} />
      ))}
    </>
  );
}

function Endpoint(): ReactNode {
  const { document, set } = useEditor();
  const type = typeOf(getIn(document, GROUP));
  const { address = [], topics, shared } = ENDPOINTS.get(type) ?? {};
  const path = [...GROUP, "sharedConfiguration"];
  return (
    <>
      {kindOf(document) === "message" && (
        <NativeSelect
          label="Broker"
          data={MESSAGE_ENDPOINTS.map((value) => ({ value, label: ENDPOINTS.get(value)?.title ?? value }))}
          value={type}
          onChange={(event) => set(GROUP, brokerGroup(document, event.currentTarget.value))}
        />
      )}
      <Settings path={[...ENDPOINT, "configuration"]} settings={address} />
      {type === "http-proxy" && <Settings path={path} settings={[KEEP_HOST]} />}
      {type === "llm-proxy" && (
        <>
          <ProviderKey />
          <LlmModels path={[...ENDPOINT, "configuration"]} isNew />
        </>
      )}
      {topics && <Settings path={path} settings={topics} />}
      {shared?.Authentication && (
        <Disclosure title="Authentication" path={[...path, "security"]}>
          <Settings path={path} settings={shared.Authentication} />
        </Disclosure>
      )}
    </>
  );
}

function Plans(): ReactNode {
  const plans = listAt(useEditor().document, "plans").map((plan, index) => {
    const path = ["plans", index];
    return <Plan key={formatPath(path)} path={path} plan={plan} />;
  });
  return (
    <>
      {plans}
      <Budget />
    </>
  );
}

function Plan({ path, plan }: { path: Path; plan: Json }): ReactNode {
  const { document, set } = useEditor();
  const type = typeOf(getIn(plan, ["security"]));
  const name = ofPlan("name", isPush(plan) ? "Name of the plan for webhooks" : "Plan name", NO_HELP);
  const approval =
    type === "key-less"
      ? []
      : [ofPlan("validation", "Approval of subscriptions", { options: APPROVAL, default: "automatic" })];
  return (
    <Stack gap="sm">
      {!isPush(plan) && kindOf(document) !== "tcp" && (
        <NativeSelect
          label="Authentication"
          description={
            type === "key-less" ? "Anyone who reaches an edge can call the API." : "Applications need a subscription."
          }
          inputWrapperOrder={["label", "input", "description"]}
          data={[...SECURITY].map(([value, label]) => ({ value, label }))}
          value={type}
          onChange={(event) => set([...path, "security"], { type: event.currentTarget.value })}
        />
      )}
      <Settings path={path} settings={[name, ...approval]} />
      {type === "jwt" && <PluginForm kind="security" type={type} path={[...path, "security", "configuration"]} />}
    </Stack>
  );
}

/** Returns the texts and numbers in a value. */
function leaves(value: Json | undefined): string[] {
  if (typeof value === "object") return Object.values(value ?? {}).flatMap(leaves);
  return value === undefined || typeof value === "boolean" ? [] : [String(value)];
}

function Summary(): ReactNode {
  const { document } = useEditor();
  const addresses = listAt(document, "listeners").flatMap((listener) => [
    ...listAt(listener, "paths").map((path) => textAt(path, "host") + textAt(path, "path")),
    ...leaves([getIn(listener, ["host"]) ?? null, ...listAt(listener, "hosts")]),
  ]);
  const protocols = entrypointTypes(document).flatMap((type) => ENTRYPOINTS.get(type)?.title ?? []);
  const type = typeOf(getIn(document, GROUP));
  const address = getIn(document, [...ENDPOINT, "configuration"]);
  const target = type === "mock" ? "" : leaves(getIn(address, ["target"]) ?? address).join(" ");
  const plans = listAt(document, "plans").map(
    (plan) => `${textAt(plan, "name")} (${SECURITY.get(typeOf(getIn(plan, ["security"]))) ?? "Webhooks"})`,
  );
  return (
    <FormOrYaml label="Definition">
      <Details
        items={[
          ["Name", textAt(document, "name")],
          ["Version", textAt(document, "apiVersion")],
          ["Type", KINDS[kindOf(document)][0]],
          ["Plans", [...plans, describeBudget(document) ?? []].flat().join(", ")],
          ["Address", addresses.join(", ")],
          ["Protocols", protocols.join(", ") || ENDPOINTS.get(type)?.title],
          ["Endpoint type", ENDPOINTS.get(type)?.title],
          ["Endpoint", target],
        ]}
      />
    </FormOrYaml>
  );
}

/** `fields` are those of the definition that a step is the first to edit. */
export const STEPS = [
  { title: "Basics", description: "What kind of API is it, and what is it called?", fields: [], Fields: Basics },
  { title: "Entrypoints", description: "Where do clients reach it?", fields: ["listeners"], Fields: Entrypoints },
  { title: "Endpoint", description: "Where do edges send its traffic?", fields: ["endpointGroups"], Fields: Endpoint },
  {
    title: "Plan",
    description: "Who may call it? You can add more plans later.",
    fields: ["plans", "flows"],
    Fields: Plans,
  },
  {
    title: "Summary",
    description: "A draft is not served until you deploy and start it.",
    fields: [],
    Fields: Summary,
  },
];
