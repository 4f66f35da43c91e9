import { PreviewImpactRequest_Action as Action, ApiService, Spelling } from "@admin/api_pb";
import { Button, Menu } from "@mantine/core";
import { IconChevronDown } from "@tabler/icons-react";
import { type ReactNode, useState } from "react";
import { useNavigate } from "react-router";
import { useWrite } from "@/client/calls";
import { useEdgeWrite } from "@/client/edgeWrites";
import { AFTER_SAVE } from "@/editor/DraftEditor";
import { TextField } from "@/editor/fields";
import { listAt } from "@/editor/json";
import { useConfirmWithdrawal } from "@/screens/impact/dialogs";
import { ActionButton } from "@/ui/ActionButton";
import { Section } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { Copyable, Details, download, Tags, Time } from "@/ui/values";
import { useShardingTags } from "../../apis/labels";
import { CategoriesField } from "../../categories/CategoriesField";
import { useApi } from "../context";
import { Deprecation } from "./Deprecation";
import { typeOf } from "./listeners";
import { Publication } from "./Publication";
import { DesignSection, Settings } from "./Settings";
import { NO_HELP, settingsOf } from "./setting";
import { TagMatchField } from "./TagMatchField";

const ofApi = settingsOf("api");
const IDENTITY = [ofApi("name", "Name", { ...NO_HELP, required: true }), ofApi("apiVersion", "Version", NO_HELP)];
const LABELS = ofApi("labels", "Labels");
const FORMATS = [
  [Spelling.TIDEGATE_V2, "Tidegate YAML"],
  [Spelling.GRAVITEE, "Gravitee export"],
  [Spelling.GKO, "Kubernetes manifest"],
  [Spelling.OPENAPI, "OpenAPI description"],
] as const;
const PARTS = ["Groups", "Members", "Metadata", "Pages", "Media", "Plans"];

export function Component(): ReactNode {
  const { api, draft } = useApi();
  const tags = ofApi("tags", "Sharding tags", { options: useShardingTags() });
  const hasHttp = listAt(draft.stored.document, "listeners").some((listener) => typeOf(listener) === "http");
  return (
    <>
      <Section title="Details" actions={<ExportMenu hasHttp={hasHttp} />}>
        <Details
          items={[
            ["ID", <Copyable key="id" label="ID" value={api.id} />],
            ["Groups", <Tags key="groups" tags={api.groups} />],
            ["Created", <Time key="created" ms={api.createdMs} />],
            ["Updated", <Time key="updated" ms={api.updatedMs} />],
          ]}
        />
      </Section>
      <DesignSection title="General" description="How this API is named, found and distributed.">
        <Settings path={[]} settings={IDENTITY} />
        <TextField path={["description"]} label="Description" isMultiline />
        <Settings path={[]} settings={[tags, LABELS]} />
        <TagMatchField path={[]} />
        <CategoriesField />
      </DesignSection>
      <Publication />
      <Deprecation parent={[]} noun="API" />
      <Deletion />
    </>
  );
}

function ExportMenu({ hasHttp }: { hasHttp: boolean }): ReactNode {
  const { api, rights } = useApi();
  const [exclude, setExclude] = useState<string[]>([]);
  const write = useWrite(ApiService.method.exportApi, {
    onSuccess: ({ fileName, content }) => download(fileName, content.slice()),
  });
  if (!rights.may("GATEWAY_DEFINITION", "R")) return null;
  return (
    <Menu position="bottom-end">
      <Menu.Target>
        <Button variant="default" size="xs" rightSection={<IconChevronDown size={14} aria-hidden />}>
          Export
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        {FORMATS.filter(([spelling]) => hasHttp || spelling !== Spelling.OPENAPI).map(([spelling, label]) => (
          <Menu.Item key={spelling} onClick={() => write.mutate({ api: api.id, spelling, exclude })}>
            {label}
          </Menu.Item>
        ))}
        <Menu.Divider />
        <Menu.Label>Leave out</Menu.Label>
        <Menu.CheckboxGroup value={exclude} onChange={setExclude}>
          {PARTS.map((part) => (
            <Menu.CheckboxItem key={part} value={part.toLowerCase()}>
              {part}
            </Menu.CheckboxItem>
          ))}
        </Menu.CheckboxGroup>
      </Menu.Dropdown>
    </Menu>
  );
}

function Deletion(): ReactNode {
  const [{ api, rights, draft }, navigate, path] = [useApi(), useNavigate(), usePaths()];
  const write = useEdgeWrite(ApiService.method.deleteApi, {
    success: `Deleted ${api.name}`,
    onSuccess: () => {
      draft.discard();
      void navigate(path("apis"), AFTER_SAVE);
    },
  });
  const confirm = useConfirmWithdrawal();
  const ask = () =>
    confirm(
      { api: api.id, action: Action.DELETE },
      {
        title: "Delete this API?",
        message: "Edges stop serving it, its plans and subscriptions are closed, and its history is lost.",
        action: "Delete",
        typed: api.name,
        onConfirm: () => write.mutate({ api: api.id, closePlans: true }),
      },
    );
  return (
    <Section
      title="Delete"
      description="Removes the API from all edges, with its plans, subscriptions and history."
      actions={
        <ActionButton
          color="red"
          variant="light"
          denied={rights.denied("DEFINITION", "D")}
          loading={write.isPending}
          onClick={ask}
        >
          Delete API
        </ActionButton>
      }
    />
  );
}
