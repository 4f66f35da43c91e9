import { Change, diff } from "@codemirror/merge";

/** Below the surrogates, which the library keeps in pairs. */
const SYMBOLS_MAX = 0xd800;
const TIMEOUT_MS = 1_000;

/** Compares whole lines. A comparison of characters marks equal lines as changed when similar ones are inserted. */
export function lineDiff(a: string, b: string): readonly Change[] {
  const symbols = new Map<string, string>();
  const encode = (text: string) => {
    const [starts, encoded] = [[] as number[], [] as string[]];
    for (const { 0: line, index } of text.matchAll(/[^\n]*\n|[^\n]+/g)) {
      if (!symbols.has(line)) symbols.set(line, String.fromCharCode(symbols.size));
      starts.push(index);
      encoded.push(symbols.get(line) ?? "");
    }
    return { text: encoded.join(""), offset: (line: number) => starts[line] ?? text.length };
  };
  const [from, to] = [encode(a), encode(b)];
  if (symbols.size > SYMBOLS_MAX) return diff(a, b, { timeout: TIMEOUT_MS });
  return diff(from.text, to.text, { timeout: TIMEOUT_MS }).map(
    (one) => new Change(from.offset(one.fromA), from.offset(one.toA), to.offset(one.fromB), to.offset(one.toB)),
  );
}
