import { Kbd, Table } from "@mantine/core";
import { useWindowEvent } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useRef } from "react";
import { useNavigate } from "react-router";
import { usePaths } from "@/ui/paths";
import type { Section } from "./navigation";

/** Time for the second key of a sequence. */
const SEQUENCE_MS = 1_500;

const SHORTCUTS = [
  ["Ctrl K", "Open the command palette"],
  ["/", "Search this list"],
  ["↑ ↓", "Move between the rows of a table"],
  ["← → ↑ ↓, Enter", "In a chart: choose a time and a line, and open their logs"],
  ["g o, g a, g p, g r", "Go to the overview, APIs, applications, reviews"],
  ["g t, g d", "Go to analytics, dashboards"],
  ["g e, g c, g q", "Go to edges, the cluster, quotas"],
  ["g u, g l", "Go to users, the audit log"],
  ["Ctrl S", "Save"],
  ["Esc", "Close a dialog"],
  ["?", "Show this list"],
];

export function showShortcuts(): void {
  const body = SHORTCUTS.map(([keys, action]) => [<Kbd key={keys}>{keys}</Kbd>, action]);
  modals.open({
    title: "Keyboard shortcuts",
    size: "lg",
    children: <Table data={{ head: ["Keys", "Action"], body }} />,
  });
}

export function useShortcuts(sections: Section[], openPalette: () => void): void {
  const [navigate, path] = [useNavigate(), usePaths()];
  const sequenceEnd = useRef(0);
  useWindowEvent("keydown", (event) => {
    const hasModifier = event.ctrlKey || event.metaKey;
    if (hasModifier && event.key === "k") {
      event.preventDefault();
      return openPalette();
    }
    const isTyping =
      event.target instanceof Element &&
      event.target.closest("input, textarea, select, [contenteditable], [role=dialog]");
    if (hasModifier || event.altKey || isTyping) return;
    const isSequence = event.timeStamp < sequenceEnd.current;
    sequenceEnd.current = event.key === "g" ? event.timeStamp + SEQUENCE_MS : 0;
    const destination = sections.flatMap((section) => section.destinations).find(({ key }) => key === event.key);
    if (isSequence && destination) void navigate(path(destination.path));
    if (event.key === "?") showShortcuts();
    if (event.key === "/") {
      event.preventDefault();
      (document.querySelector<HTMLElement>("main input[type=search]") ?? { focus: openPalette }).focus();
    }
  });
}
