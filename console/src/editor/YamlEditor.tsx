import { lintGutter, setDiagnostics } from "@codemirror/lint";
import { EditorState } from "@codemirror/state";
import { Input, Paper } from "@mantine/core";
import { basicSetup, EditorView } from "codemirror";
import { type ReactNode, useEffect, useEffectEvent, useRef, useState } from "react";
import { baseExtensions, reveal } from "./codeTheme";
import { useEditor } from "./context";
import { formatPath, getIn, isEqual, isObject, type Json, type Path, parsePath } from "./json";
import { fromYaml, locator, type Problem, toYaml } from "./yaml";

interface Props {
  label: string;
  /** The part of the document to edit; all of it by default. */
  path?: Path;
  maxHeight?: string;
  /** The field to go to, such as `plans[0].security`. */
  field?: string;
}

/** Edits the document of the surrounding editor as YAML, and marks its violations. */
export default function YamlEditor({ label, path = [], maxHeight = "68vh", field }: Props): ReactNode {
  const { document, set, violations, isReadOnly, setSyntaxError } = useEditor();
  const [value, prefix] = [getIn(document, path), formatPath(path)];
  const parent = useRef<HTMLDivElement>(null);
  const [view, setView] = useState<EditorView>();
  const [problem, setProblem] = useState<Problem>();
  // The value of the last valid text. Any other value has come from outside, and replaces the text.
  const shown = useRef<{ value: Json | undefined }>(undefined);

  const onText = useEffectEvent((text: string) => {
    const parsed = fromYaml(text);
    if ("problem" in parsed) return setProblem(parsed.problem);
    if (path.length === 0 && !isObject(parsed.value))
      return setProblem({ from: 0, to: 0, message: "Expected a mapping of fields" });
    setProblem(undefined);
    shown.current = parsed;
    if (!isEqual(parsed.value, value)) set(path, parsed.value);
  });

  useEffect(() => {
    const created = new EditorView({
      parent: parent.current ?? undefined,
      extensions: [
        basicSetup,
        lintGutter(),
        baseExtensions(label),
        EditorState.readOnly.of(isReadOnly),
        EditorView.theme({ "&": { maxHeight }, ".cm-content, .cm-gutter": { minHeight: "80px" } }),
        EditorView.updateListener.of((update) => update.docChanged && onText(update.state.doc.toString())),
      ],
    });
    shown.current = undefined;
    setView(created);
    return () => created.destroy();
  }, [label, isReadOnly, maxHeight]);

  useEffect(() => {
    if (!view?.dom.isConnected || (shown.current && isEqual(shown.current.value, value))) return;
    shown.current = { value };
    view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: toYaml(value) } });
  }, [view, value]);

  useEffect(() => {
    if (!view) return;
    const own = violations.filter(
      ({ field }) => prefix === "" || [`${prefix}.`, `${prefix}[`].some((start) => `${field}.`.startsWith(start)),
    );
    const locate = own.length > 0 ? locator(view.state.doc.toString()) : undefined;
    const marks = own.map(({ field, description }) => {
      const [from, to] = locate?.(parsePath(field.slice(prefix.length))) ?? [0, 0];
      return { from, to, message: `${field}: ${description}` };
    });
    const end = view.state.doc.length;
    const diagnostics = (problem ? [problem] : marks).map(({ from, to, message }) => ({
      from: Math.min(from, end),
      to: Math.min(to, end),
      message,
      severity: "error" as const,
    }));
    view.dispatch(setDiagnostics(view.state, diagnostics));
  }, [view, violations, prefix, problem]);

  useEffect(() => {
    if (view && field) reveal(view, locator(view.state.doc.toString())(parsePath(field))[0]);
  }, [view, field]);

  useEffect(() => {
    if (!problem) return;
    setSyntaxError(problem.message);
    return () => setSyntaxError(undefined);
  }, [problem, setSyntaxError]);

  return (
    <div>
      <Paper ref={parent} withBorder className="code-frame" />
      {problem && (
        <Input.Error
          mt={4}
        >{`Line ${view?.state.doc.lineAt(Math.min(problem.from, view.state.doc.length)).number}: ${problem.message}`}</Input.Error>
      )}
    </div>
  );
}
