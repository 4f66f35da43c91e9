/** CodeMirror in the colours of the current theme. */

import { yaml } from "@codemirror/lang-yaml";
import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import type { Extension } from "@codemirror/state";
import { EditorView } from "@codemirror/view";
import { tags } from "@lezer/highlight";

const highlights = HighlightStyle.define([
  { tag: [tags.propertyName, tags.definition(tags.propertyName)], color: "light-dark(#095c6b, #66d9e8)" },
  { tag: tags.string, color: "light-dark(#1b6b2c, #8ce99a)" },
  { tag: tags.keyword, color: "light-dark(#5f3dc4, #b197fc)" },
  { tag: tags.comment, color: "var(--mantine-color-dimmed)" },
]);

const theme = EditorView.theme({
  "&": { fontSize: "12.5px", backgroundColor: "var(--mantine-color-body)", color: "var(--mantine-color-text)" },
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { fontFamily: "var(--mantine-font-family-monospace)", lineHeight: 1.55 },
  ".cm-gutters, .cm-panels, .cm-tooltip": {
    backgroundColor: "var(--page-background)",
    color: "var(--mantine-color-dimmed)",
    borderColor: "var(--mantine-color-default-border)",
  },
  ".cm-cursor": { borderLeftColor: "var(--mantine-color-text)" },
  ".cm-activeLine, .cm-activeLineGutter": { backgroundColor: "#8881" },
  "&.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground, .cm-selectionBackground": {
    backgroundColor: "#3bc9db40",
  },
  "&.cm-merge-a .cm-changedLine, .cm-deletedChunk": { backgroundColor: "#fa525226 !important" },
  "&.cm-merge-b .cm-changedLine": { backgroundColor: "#40c05726 !important" },
  // Few fonts have the default symbol.
  ".cm-collapsedLines:before, .cm-collapsedLines:after": { content: "none" },
  ".cm-collapsedLines": { background: "var(--page-background)", color: "var(--mantine-color-dimmed)" },
});

/** The extensions of every editor. `label` is its accessible name. */
export function baseExtensions(label: string, language: Extension = yaml()): Extension {
  return [
    language,
    syntaxHighlighting(highlights),
    theme,
    EditorView.lineWrapping,
    EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }),
  ];
}

/** Puts the cursor at a position, and shows it. */
export function reveal(view: EditorView, anchor: number): void {
  view.dispatch({ selection: { anchor }, effects: EditorView.scrollIntoView(anchor, { y: "center" }) });
  view.focus();
}
