import { ActionIcon, Group, Paper, SimpleGrid, Title, Tooltip } from "@mantine/core";
import { type Icon, IconArrowLeft, IconArrowRight, IconPencil, IconPlus, IconTrash } from "@tabler/icons-react";
import { type ReactNode, useState } from "react";
import { useLocation, useParams } from "react-router";
import { useRights } from "@/client/permissions";
import { useEditor } from "@/editor/context";
import { FormOrYaml } from "@/editor/FormOrYaml";
import { TextField } from "@/editor/fields";
import { listAt } from "@/editor/json";
import { ManifestPage } from "@/screens/admin/manifests/ManifestPage";
import { RangeControls } from "@/screens/analytics/controls";
import { Panels } from "@/screens/analytics/Panel";
import { ActionButton } from "@/ui/ActionButton";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { FilterFields, WidgetDialog } from "./WidgetDialog";
import { useDashboardView, WidgetPanel } from "./WidgetPanel";
import { readWidgets, WIDGETS_MAX } from "./widgets";

export function Component(): ReactNode {
  const [{ id = "" }, rights, path, { search }] = [useParams(), useRights("environment"), usePaths(), useLocation()];
  return (
    <ManifestPage
      kind="dashboard"
      manifestKind="Dashboard"
      resource={id}
      list={["Dashboards", "dashboards"]}
      deletion="It is deleted for all users. The analytics that it shows are kept."
      denied={(action) => rights.denied("DASHBOARD", action)}
      actions={
        <ActionButton variant="default" to={path("dashboards", id) + search}>
          View
        </ActionButton>
      }
    >
      <FormOrYaml label="Dashboard">
        <Fields />
      </FormOrYaml>
    </ManifestPage>
  );
}

function Fields(): ReactNode {
  const { document, set, isReadOnly } = useEditor();
  // A click on a preview must not leave the editor.
  const view = { ...useDashboardView(), logs: undefined };
  const [edited, setEdited] = useState<number>();
  const [stored, widgets] = [listAt(document, "widgets"), readWidgets(document)];
  const move = (from: number, to: number) => {
    set(["widgets"], stored.toSpliced(from, 1).toSpliced(to, 0, stored[from] ?? {}));
    // Cards are kept by position, so the focus has to follow the widget.
    const name = to < from ? "Move back" : "Move forward";
    window.document.querySelector<HTMLElement>(`[data-widget="${to}"][data-action="${name}"]`)?.focus();
  };
  const actions = (index: number, title: string) => {
    const action = (name: string, Glyph: Icon, onClick: () => void, isDisabled = false) => (
      <Tooltip label={name}>
        <ActionIcon
          variant="subtle"
          color="gray"
          size={24}
          aria-label={`${name}: ${title}`}
          aria-disabled={isDisabled}
          opacity={isDisabled ? 0.35 : undefined}
          data-widget={index}
          data-action={name}
          onClick={isDisabled ? undefined : onClick}
        >
          <Glyph size={15} />
        </ActionIcon>
      </Tooltip>
    );
    return (
      <Group gap={0} wrap="nowrap">
        {action("Edit", IconPencil, () => setEdited(index))}
        {action("Move back", IconArrowLeft, () => move(index, index - 1), index === 0)}
        {action("Move forward", IconArrowRight, () => move(index, index + 1), index === widgets.length - 1)}
        {action("Remove", IconTrash, () => set(["widgets", index], undefined))}
      </Group>
    );
  };
  return (
    <>
      <Section title="Settings" description="The filter applies to every widget that has no list of its own.">
        <SimpleGrid cols={2}>
          <TextField path={["name"]} label="Name" required />
          <TextField path={["description"]} label="Description" />
        </SimpleGrid>
        <FilterFields view={view} path={["filter"]} />
      </Section>
      <Group gap="xs" mt="xs">
        <Title order={2} mr="auto">
          Widgets
        </Title>
        <RangeControls view={view} />
        {!isReadOnly && (
          <ActionButton
            leftSection={<IconPlus size={16} aria-hidden />}
            denied={widgets.length >= WIDGETS_MAX && `A dashboard has at most ${WIDGETS_MAX} widgets`}
            onClick={() => setEdited(widgets.length)}
          >
            Add widget
          </ActionButton>
        )}
      </Group>
      {widgets.length === 0 && (
        <Paper withBorder>
          <Empty title="No widgets yet" />
        </Paper>
      )}
      <Panels>
        {widgets.map((widget, index) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: a widget has no ID.
          <WidgetPanel key={index} view={view} widget={widget} actions={!isReadOnly && actions(index, widget.title)} />
        ))}
      </Panels>
      {edited !== undefined && <WidgetDialog view={view} index={edited} onClose={() => setEdited(undefined)} />}
    </>
  );
}
