import type { Editor } from "../context";
import { getIn, isObject, type Json, type JsonObject, type Path, parseJson, setIn, stringifyJson } from "../json";

/** Returns the object in a configuration that is stored as JSON text. */
export function decode(value: Json | undefined): JsonObject | undefined {
  try {
    const parsed = typeof value === "string" ? parseJson(value) : undefined;
    return isObject(parsed) ? parsed : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns an editor for the fields below `root`. A configuration that is stored as JSON text looks like an object, and
 * stays text. Removing the last field of a nested object removes the object, whose other fields may be required.
 */
export function scoped(editor: Editor, root: Path): Editor {
  const decoded = decode(getIn(editor.document, root));
  const document = decoded ? (setIn(editor.document, root, decoded) as JsonObject) : editor.document;
  const set = (path: Path, value: Json | undefined): void => {
    const parent = path.slice(0, -1);
    const siblings = getIn(document, parent);
    const isLast = isObject(siblings) && Object.keys(siblings).every((name) => name === path.at(-1));
    if (value === undefined && isLast && parent.length > root.length && typeof parent.at(-1) === "string")
      set(parent, undefined);
    else if (decoded) editor.set(root, stringifyJson(setIn(decoded, path.slice(root.length), value) ?? {}));
    else editor.set(path, value);
  };
  return { ...editor, document, set };
}
