import { javascript } from "@codemirror/lang-javascript";
import { lintGutter, setDiagnostics } from "@codemirror/lint";
import { EditorState, type Text, Transaction } from "@codemirror/state";
import { Input, Paper } from "@mantine/core";
import { basicSetup, EditorView } from "codemirror";
import { type ReactNode, useEffect, useEffectEvent, useRef, useState } from "react";
import { baseExtensions, reveal } from "./codeTheme";
import { type FieldProps, useField } from "./fields";
import { textAt } from "./json";

/** A line and a column, from 0. */
type Place = [number, number];

export interface Mark {
  start: Place;
  end: Place;
  severity: "error" | "warning" | "info" | "hint";
  message: string;
}

interface Props extends FieldProps {
  language?: "yaml" | "javascript" | "text";
  marks?: Mark[];
  /** The line to go to, from 1. */
  line?: number;
}

function offset(text: Text, [line, column]: Place): number {
  const { from, to } = text.line(Math.max(1, Math.min(line + 1, text.lines)));
  return Math.min(from + column, to);
}

/** Edits a field that has the text of a file. Unlike `YamlEditor`, it keeps comments and layout. */
export default function CodeEditor({ language = "yaml", marks, line, ...props }: Props): ReactNode {
  const { value, set, input } = useField(props);
  const text = textAt(value);
  const parent = useRef<HTMLDivElement>(null);
  const [view, setView] = useState<EditorView>();
  // The last text of the view. Any other has come from outside, and replaces it.
  const shown = useRef<string>(undefined);
  const onText = useEffectEvent((typed: string) => {
    shown.current = typed;
    set(typed);
  });

  useEffect(() => {
    const created = new EditorView({
      parent: parent.current ?? undefined,
      extensions: [
        basicSetup,
        lintGutter(),
        baseExtensions(props.label, { javascript: javascript(), text: [], yaml: undefined }[language]),
        EditorState.readOnly.of(input.readOnly),
        EditorView.theme({ "&": { maxHeight: "60vh" }, ".cm-content, .cm-gutter": { minHeight: "160px" } }),
        EditorView.updateListener.of(({ docChanged, transactions, state }) => {
          if (docChanged && !transactions.some((one) => one.isUserEvent("load"))) onText(state.doc.toString());
        }),
      ],
    });
    shown.current = undefined;
    setView(created);
    return () => created.destroy();
  }, [props.label, language, input.readOnly]);

  useEffect(() => {
    if (!view?.dom.isConnected || shown.current === text) return;
    shown.current = text;
    view.dispatch({
      changes: { from: 0, to: view.state.doc.length, insert: text },
      userEvent: "load",
      annotations: Transaction.addToHistory.of(false),
    });
  }, [view, text]);

  useEffect(() => {
    if (!view) return;
    // The server names the line of an error as `line 3`, `at 3:1` or `owner.js:3`.
    const at = Number(input.error?.match(/(?:line | at |\.js:)(\d+)/)?.[1]) - 1;
    const rejected: Mark[] =
      at >= 0 ? [{ start: [at, 0], end: [at, Infinity], severity: "error", message: input.error ?? "" }] : [];
    const diagnostics = [...rejected, ...(marks ?? [])].map(({ start, end, ...mark }) => {
      const from = offset(view.state.doc, start);
      // A finding about a whole object is marked on its first line.
      const to = offset(view.state.doc, end[0] > start[0] ? [start[0], Infinity] : end);
      return { ...mark, from, to: Math.max(from, to) };
    });
    view.dispatch(setDiagnostics(view.state, diagnostics));
  }, [view, marks, input.error]);

  useEffect(() => {
    if (view && line) reveal(view, offset(view.state.doc, [line - 1, 0]));
  }, [view, line]);

  return (
    <div>
      <Paper ref={parent} withBorder className="code-frame" />
      {input.error && <Input.Error mt={4}>{input.error}</Input.Error>}
    </div>
  );
}
