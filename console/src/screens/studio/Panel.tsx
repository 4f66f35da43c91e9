import { Drawer, Group, SegmentedControl, Stack, Text } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { EditorContext, useEditor } from "@/editor/context";
import type { Path } from "@/editor/json";
import { YamlEditor } from "@/editor/lazy";
import { violationsIn } from "@/editor/schema/inputs";
import { labelOf } from "@/editor/schema/words";
import { ActionButton } from "@/ui/ActionButton";
import { useUrlState } from "@/ui/paths";

interface Props {
  title: string;
  path: Path;
  /** Shown above the form or the YAML. */
  summary: ReactNode;
  onClose(): void;
  children: ReactNode;
}

const VIEWS = [
  { value: "form", label: "Form" },
  { value: "yaml", label: "YAML" },
];

/** Edits a step or a flow at the side of the page. Text with a syntax error keeps it open, as that is not in the draft. */
export function Panel({ title, path, summary, onClose, children }: Props): ReactNode {
  const editor = useEditor();
  const [{ panel }, update] = useUrlState({ panel: "form" });
  const [syntaxError, setSyntaxError] = useState<string>();
  const [problem] = violationsIn(editor.violations, path);
  const hint = editor.isReadOnly ? "Read-only" : "Changes are kept until you save or discard them.";
  // An emptied text would remove the item, and put the next one in its place.
  const set: typeof editor.set = (at, value) => editor.set(at, at.length === path.length ? (value ?? {}) : value);
  return (
    <Drawer
      opened
      title={title}
      size={560}
      onClose={onClose}
      returnFocus={false}
      closeOnEscape={!syntaxError}
      closeOnClickOutside={!syntaxError}
      overlayProps={{ backgroundOpacity: 0.2 }}
      styles={{
        content: { display: "flex", flexDirection: "column" },
        body: { display: "flex", flexDirection: "column", flex: 1, minHeight: 0, padding: 0 },
      }}
    >
      <Stack gap="sm" flex={1} px="md" pb="md" pt={2} style={{ overflowY: "auto" }}>
        <Group justify="space-between" align="flex-start" wrap="nowrap">
          <Text size="sm" c="dimmed">
            {summary}
          </Text>
          <SegmentedControl
            size="xs"
            flex="none"
            aria-label="View"
            data={VIEWS}
            value={panel}
            onChange={(next) => update({ panel: next }, { replace: true })}
          />
        </Group>
        <EditorContext value={{ ...editor, set, setSyntaxError }}>
          {panel === "yaml" ? <YamlEditor label={`${title} as YAML`} path={path} /> : children}
        </EditorContext>
      </Stack>
      <Group p="sm" px="md" wrap="nowrap" style={{ borderTop: "1px solid var(--mantine-color-default-border)" }}>
        <Text size="xs" flex={1} lineClamp={3} c={problem ? "var(--mantine-color-error)" : "dimmed"} role="status">
          {problem ? `${labelOf(problem.field.split(".").at(-1) ?? "")}: ${problem.description}` : hint}
        </Text>
        <ActionButton denied={syntaxError && "The YAML has a syntax error"} onClick={onClose}>
          Done
        </ActionButton>
      </Group>
    </Drawer>
  );
}
