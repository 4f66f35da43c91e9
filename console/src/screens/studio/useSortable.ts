/** Rearranges a list of the document, by mouse or by keyboard. */

import { type DragEvent, type KeyboardEvent, useState } from "react";
import { useEditor } from "@/editor/context";
import { formatPath, type Json, listAt, type Path, setIn, textAt } from "@/editor/json";
import { isEnabled } from "./flows";

const STEPS: Record<string, number> = { ArrowLeft: -1, ArrowUp: -1, ArrowRight: 1, ArrowDown: 1 };

/** The ID of the button that opens an item or, for a list, adds one. */
export function buttonId(path: Path): string {
  return `studio-${formatPath(path)}`;
}

/** Focuses the button of a path as soon as the current change is on the screen. */
export function focusButton(path: Path): void {
  requestAnimationFrame(() => document.getElementById(buttonId(path))?.focus());
}

/** `onPlaced` gets the position of the item that a change leaves in focus; -1 if the list is empty. */
export function useSortable(
  path: Path,
  nameOf: (item: Json, index: number) => string,
  onPlaced?: (to: number) => void,
) {
  const { document, set, isReadOnly } = useEditor();
  const items = listAt(document, ...path);
  const [announcement, announce] = useState("");
  const [drag, setDrag] = useState<{ from: number; to: number }>();

  const change = (index: number, next: Json[], focused: number, outcome: string) => {
    set(path, next);
    announce(`${nameOf(items[index] ?? null, index)} ${outcome}`);
    onPlaced?.(focused);
    focusButton(focused < 0 ? path : [...path, focused]);
  };
  const move = (from: number, to: number) => {
    if (isReadOnly || from === to || to < 0 || to >= items.length) return;
    const next = items.toSpliced(from, 1).toSpliced(to, 0, items[from] ?? null);
    change(from, next, to, `moved to position ${to + 1} of ${items.length}`);
  };

  return {
    items,
    /** What has happened last, for a live region. */
    announcement,
    move,
    duplicate(index: number) {
      const name = textAt(items[index], "name");
      const copy = setIn(setIn(items[index], ["id"], undefined), ["name"], name ? `${name} (copy)` : undefined);
      change(index, items.toSpliced(index + 1, 0, copy ?? null), index + 1, "duplicated");
    },
    toggle(index: number) {
      const enabled = !isEnabled(items[index]);
      const next = items.with(index, setIn(items[index], ["enabled"], enabled) ?? null);
      change(index, next, index, enabled ? "enabled" : "disabled");
    },
    remove: (index: number) => change(index, items.toSpliced(index, 1), Math.min(index, items.length - 2), "removed"),
    /** The properties of the element that holds an item. */
    itemProps: (index: number) => ({
      draggable: !isReadOnly,
      "data-dragged": drag?.from === index || undefined,
      "data-drop": drag?.to === index && drag.from !== index ? (drag.from < index ? "after" : "before") : undefined,
      onDragStart(event: DragEvent) {
        event.dataTransfer.effectAllowed = "move";
        event.dataTransfer.setData("application/x-tidegate-item", String(index));
        setDrag({ from: index, to: index });
      },
      onDragOver(event: DragEvent) {
        if (!drag) return;
        event.preventDefault();
        if (drag.to !== index) setDrag({ ...drag, to: index });
      },
      onDrop(event: DragEvent) {
        event.preventDefault();
        if (drag) move(drag.from, index);
        setDrag(undefined);
      },
      onDragEnd: () => setDrag(undefined),
    }),
    /** The properties of the button that opens an item. */
    buttonProps: (index: number) => ({
      id: buttonId([...path, index]),
      "aria-keyshortcuts": isReadOnly ? undefined : "Alt+ArrowUp Alt+ArrowDown",
      onKeyDown(event: KeyboardEvent) {
        const step = STEPS[event.key];
        if (!event.altKey || !step) return;
        event.preventDefault();
        move(index, index + step);
      },
    }),
  };
}

export type Sortable = ReturnType<typeof useSortable>;
