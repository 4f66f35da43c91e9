/** Converts between documents and YAML, and finds fields in the text. */

import { isMap, isNode, isScalar, parseDocument, stringify } from "yaml";
import type { Json, Path } from "./json";

export interface Problem {
  from: number;
  to: number;
  message: string;
}

/** `isSorted` orders fields by name, so that a diff ignores their order. */
export function toYaml(value: Json | undefined, isSorted = false): string {
  return value === undefined
    ? ""
    : stringify(value, { lineWidth: 0, sortMapEntries: isSorted, aliasDuplicateObjects: false });
}

/** Parses YAML or JSON. Empty text has no value. */
export function fromYaml(text: string): { value: Json | undefined } | { problem: Problem } {
  const document = parseDocument(text, { intAsBigInt: true, prettyErrors: false });
  const [error] = document.errors;
  if (error) return { problem: { from: error.pos[0], to: error.pos[1], message: error.message } };
  const reviver = (_field: unknown, value: unknown) =>
    typeof value === "bigint" && Number.isSafeInteger(Number(value)) ? Number(value) : value;
  try {
    return { value: document.toJS({ reviver }) ?? undefined };
  } catch (error) {
    return { problem: { from: 0, to: 0, message: String(error) } };
  }
}

/** Returns a function that finds the range of a field, or of its closest parent that exists. */
export function locator(text: string): (path: Path) => [number, number] {
  const document = parseDocument(text);
  return (path) => {
    for (let length = path.length; length > 0; length--) {
      const [node, parent] = [
        document.getIn(path.slice(0, length), true),
        document.getIn(path.slice(0, length - 1), true),
      ];
      const key = isMap(parent) ? parent.items.find((pair) => pair.value === node)?.key : undefined;
      const marked = isScalar(node) && node.source ? node : (key ?? node);
      if (isNode(marked) && marked.range) {
        const [from, to] = marked.range;
        const lineEnd = text.indexOf("\n", from);
        return [from, lineEnd < 0 ? to : Math.min(to, lineEnd)];
      }
    }
    return [0, 0];
  };
}
