import { MergeView, unifiedMergeView } from "@codemirror/merge";
import { EditorState } from "@codemirror/state";
import { EditorView, lineNumbers } from "@codemirror/view";
import { Group, Paper, SegmentedControl, Stack, Text } from "@mantine/core";
import { useLocalStorage } from "@mantine/hooks";
import { type ReactNode, useEffect, useMemo, useRef } from "react";
import { Empty } from "@/ui/Empty";
import { baseExtensions } from "./codeTheme";
import type { Json } from "./json";
import { lineDiff } from "./lineDiff";
import { toYaml } from "./yaml";

export interface Version {
  label: string;
  value: Json | undefined;
}

const SHARED = {
  collapseUnchanged: { margin: 3, minSize: 6 },
  diffConfig: { override: lineDiff },
  highlightChanges: false,
};

/** Compares two documents as YAML, without regard to the order of fields. */
export default function DiffView({ from, to }: { from: Version; to: Version }): ReactNode {
  const [layout, setLayout] = useLocalStorage({
    key: "tidegate.diff",
    defaultValue: "Side by side",
    getInitialValueInEffect: false,
  });
  const frame = useRef<HTMLDivElement>(null);
  const [before, after] = useMemo(() => [toYaml(from.value, true), toYaml(to.value, true)], [from.value, to.value]);
  useEffect(() => {
    const parent = frame.current;
    if (!parent) return;
    const side = (doc: string, label: string) => ({
      doc,
      extensions: [lineNumbers(), baseExtensions(label), EditorState.readOnly.of(true)],
    });
    const [a, b] = [side(before, from.label), side(after, to.label)];
    const view =
      layout === "Unified"
        ? new EditorView({
            parent,
            doc: after,
            extensions: [b.extensions, unifiedMergeView({ original: before, mergeControls: false, ...SHARED })],
          })
        : new MergeView({ parent, a, b, ...SHARED });
    return () => view.destroy();
  }, [before, after, from.label, to.label, layout]);
  if (before === after)
    return <Empty title="No differences" description={`${from.label} and ${to.label} are the same.`} />;
  return (
    <Stack gap="xs">
      <Group justify="space-between">
        <Text size="sm" fw={500}>
          {from.label} → {to.label}
        </Text>
        <SegmentedControl
          size="xs"
          aria-label="Layout"
          data={["Side by side", "Unified"]}
          value={layout}
          onChange={setLayout}
        />
      </Group>
      <Paper ref={frame} withBorder mah="55vh" style={{ overflow: "auto" }} />
    </Stack>
  );
}
