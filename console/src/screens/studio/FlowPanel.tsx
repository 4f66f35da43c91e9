import { Checkbox, Paper, SimpleGrid, Stack } from "@mantine/core";
import type { ReactNode } from "react";
import { Conditional } from "@/editor/Conditional";
import { EditorContext, useEditor } from "@/editor/context";
import { ExpressionField } from "@/editor/ExpressionField";
import { SelectField, SwitchField, TagsField, TextField } from "@/editor/fields";
import { formatPath, getIn, type JsonObject, listAt, type Path, setIn, textAt } from "@/editor/json";
import { ChoicesField } from "@/editor/schema/inputs";
import { MapField } from "@/editor/schema/MapField";
import { FlowLimit, withCounterKey } from "../api/design/LimitFields";
import { typeOf } from "../api/design/listeners";
import { TagMatchField } from "../api/design/TagMatchField";
import { FlowBackend } from "./FlowBackend";
import { selectorIndex } from "./flows";
import { Panel } from "./Panel";

const METHODS = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"];
const MCP_METHODS = ["tools/call", "tools/list", "resources/read", "resources/list", "prompts/get", "prompts/list"];
const OPERATORS = [
  { value: "SEGMENTS", label: "Is or is below" },
  { value: "STARTS_WITH", label: "Starts with" },
  { value: "EQUALS", label: "Equals" },
];

const choices = (values: string[]) => ({ options: values.map((value) => ({ value, description: "" })), prefix: "" });

interface Props {
  path: Path;
  apiType: string;
  /** Whether the flow can be limited to the edges of sharding tags. */
  hasTags: boolean;
  onClose(): void;
}

export function FlowPanel({ onClose, ...props }: Props): ReactNode {
  const summary =
    props.apiType === "native"
      ? "A flow of a Kafka API applies to all connections."
      : "A flow runs if all its selectors match.";
  return (
    <Panel title="Flow settings" path={props.path} summary={summary} onClose={onClose}>
      <FlowFields {...props} />
    </Panel>
  );
}

function FlowFields({ path, apiType, hasTags }: Omit<Props, "onClose">): ReactNode {
  const editor = useEditor();
  const { document } = editor;
  const set: typeof editor.set = (changed, value) => {
    editor.set(changed, value);
    const after = getIn(setIn(document, changed, value), path);
    const rekeyed = withCounterKey(getIn(document, path), after);
    if (rekeyed !== after) editor.set([...path, "request"], getIn(rekeyed, ["request"]));
  };
  const entrypoints = listAt(document, "listeners")
    .flatMap((listener) => listAt(listener, "entrypoints"))
    .map((entrypoint) => textAt(entrypoint, "type"));
  return (
    <EditorContext value={{ ...editor, set }}>
      <TextField path={[...path, "name"]} label="Flow name" />
      <Selector
        flow={path}
        label="Select by path, method or header"
        isOffered={apiType === "proxy" || apiType === "llm-proxy"}
        initial={{ type: "http", path: "/", pathOperator: "SEGMENTS" }}
      >
        {(at) => (
          <>
            <Target at={at} field="path" label="Path" description="After the API's path. :name is a parameter." />
            <ChoicesField path={[...at, "methods"]} label="Methods" {...choices(METHODS)} placeholder="all" />
            <MapField path={[...at, "headers"]} label="Headers" />
          </>
        )}
      </Selector>
      <Selector
        flow={path}
        label="Select by MCP method"
        isOffered={apiType === "mcp-proxy" || entrypoints.includes("mcp")}
        initial={{ type: "mcp", methods: ["tools/call"] }}
      >
        {(at) => <TagsField path={[...at, "methods"]} label="MCP methods" suggestions={MCP_METHODS} />}
      </Selector>
      <Selector
        flow={path}
        label="Select by channel"
        isOffered={apiType === "message"}
        initial={{ type: "channel", channel: "/", channelOperator: "STARTS_WITH" }}
      >
        {(at) => (
          <>
            <Target at={at} field="channel" label="Channel" description="What follows the API's path." />
            <ChoicesField
              path={[...at, "operations"]}
              label="Operations"
              {...choices(["PUBLISH", "SUBSCRIBE"])}
              placeholder="both"
            />
            <ChoicesField
              path={[...at, "entrypoints"]}
              label="Entrypoints"
              {...choices(entrypoints)}
              placeholder="all"
            />
          </>
        )}
      </Selector>
      <Selector
        flow={path}
        label="Select by condition"
        isOffered={apiType !== "native"}
        initial={{ type: "condition" }}
      >
        {(at) => (
          <Conditional key={formatPath(at)} part="selector" path={at}>
            <ExpressionField
              path={[...at, "condition"]}
              label="Condition"
              placeholder="{#request.headers['X-Partner'] != null}"
              description="An expression. The flow is skipped if it is false."
              required
              isCode
            />
          </Conditional>
        )}
      </Selector>
      {typeOf(getIn(document, ["endpointGroups", 0])) === "http-proxy" && <FlowBackend path={path} />}
      {apiType !== "native" && <FlowLimit key={formatPath(path)} path={path} />}
      {hasTags && (
        <TagsField
          path={[...path, "tags"]}
          label="Sharding tags"
          description="Limits the flow to edges with these tags. Edges without tags run it too."
        />
      )}
      {hasTags && <TagMatchField path={path} />}
      <SwitchField path={[...path, "enabled"]} label="Flow enabled" byDefault />
    </EditorContext>
  );
}

function Target({ at, field, ...shown }: { at: Path; field: string; label: string; description: string }): ReactNode {
  return (
    <SimpleGrid cols={2} spacing="sm" style={{ gridTemplateColumns: "1fr 2fr" }}>
      <SelectField path={[...at, `${field}Operator`]} label="Operator" byDefault="STARTS_WITH" options={OPERATORS} />
      <TextField {...shown} path={[...at, field]} placeholder="/" isCode />
    </SimpleGrid>
  );
}

interface SelectorProps {
  flow: Path;
  label: string;
  /** One that is not offered is shown only if the flow has it. */
  isOffered: boolean;
  initial: JsonObject;
  children(path: Path): ReactNode;
}

/** A flow has at most one selector of each type. */
function Selector({ flow, label, isOffered, initial, children }: SelectorProps): ReactNode {
  const { document, set, isReadOnly } = useEditor();
  const list = [...flow, "selectors"];
  const index = selectorIndex(getIn(document, flow), textAt(initial, "type"));
  if (index < 0 && !isOffered) return null;
  const toggle = () =>
    index < 0 ? set(list, [...listAt(document, ...list), initial]) : set([...list, index], undefined);
  return (
    <Paper withBorder p="sm">
      <Stack gap="sm">
        <Checkbox label={label} checked={index >= 0} disabled={isReadOnly} onChange={toggle} />
        {index >= 0 && children([...list, index])}
      </Stack>
    </Paper>
  );
}
