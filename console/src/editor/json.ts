/** JSON documents as immutable values. An edit copies its path, so every other field stays as it is. */

/** An integer that a number would round is a `bigint`. */
export type Json = null | boolean | number | bigint | string | Json[] | JsonObject;
export type JsonObject = { [field: string]: Json | undefined };
export type Path = readonly (string | number)[];

export function isObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function parseJson(text: string | Uint8Array): Json {
  const revive = (_field: string, value: unknown, context?: { source?: string }) =>
    typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(context?.source ?? "")
      ? BigInt(context?.source ?? "")
      : value;
  return JSON.parse(typeof text === "string" ? text : new TextDecoder().decode(text), revive);
}

/** Parses a stored document; an empty one if there is none. */
export function parseObject(text: string | Uint8Array): JsonObject {
  const value = text.length > 0 ? parseJson(text) : {};
  return isObject(value) ? value : {};
}

export function stringifyJson(value: unknown): string {
  const raw = (JSON as { rawJSON?(text: string): unknown }).rawJSON ?? Number;
  return JSON.stringify(value, (_field, item) => (typeof item === "bigint" ? raw(item.toString()) : item));
}

export function getIn(value: Json | undefined, path: Path): Json | undefined {
  const child = (parent: Json | undefined, step: string | number) =>
    typeof parent === "object" && parent !== null && Object.hasOwn(parent, step)
      ? (Reflect.get(parent, step) as Json)
      : undefined;
  return path.reduce(child, value);
}

/** Returns a copy with `next` at `path`, and with the parents that it needs. `undefined` removes a field or an item. */
export function setIn(value: Json | undefined, [step, ...rest]: Path, next: Json | undefined): Json | undefined {
  if (step === undefined) return next;
  const before = getIn(value, [step]);
  if (before === undefined && next === undefined) return value;
  const child = setIn(before, rest, next);
  if (typeof step === "number")
    return (Array.isArray(value) ? value : []).toSpliced(step, 1, ...(child === undefined ? [] : [child]));
  const copy: JsonObject = { ...(isObject(value) ? value : {}), [step]: child };
  if (child === undefined) delete copy[step];
  return copy;
}

/** Returns the text at `path`; empty if there is none. */
export function textAt(value: Json | undefined, ...path: Path): string {
  const found = getIn(value, path);
  return found === undefined || typeof found === "object" ? "" : String(found);
}

/** Returns the list at `path`; empty if there is none. */
export function listAt(value: Json | undefined, ...path: Path): Json[] {
  const found = getIn(value, path);
  return Array.isArray(found) ? found : [];
}

/** Compares without regard to the order of fields. */
export function isEqual(a: Json | undefined, b: Json | undefined): boolean {
  if (a === b) return true;
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((item, index) => isEqual(item, b[index]));
  return (
    isObject(a) &&
    isObject(b) &&
    Object.keys({ ...a, ...b }).every((field) => isEqual(getIn(a, [field]), getIn(b, [field])))
  );
}

/** Applies the changes of two sides to their common version. Returns nothing if both changed one value or one list. */
export function merge(
  base: Json | undefined,
  ours: Json | undefined,
  theirs: Json | undefined,
): { value: Json | undefined } | undefined {
  if (isEqual(base, ours) || isEqual(ours, theirs)) return { value: theirs };
  if (isEqual(base, theirs)) return { value: ours };
  if (!isObject(ours) || !isObject(theirs)) return undefined;
  let value: Json | undefined = theirs;
  for (const field of Object.keys({ ...theirs, ...ours })) {
    const merged = merge(getIn(base, [field]), getIn(ours, [field]), getIn(theirs, [field]));
    if (!merged) return undefined;
    value = setIn(value, [field], merged.value);
  }
  return { value };
}

/** Writes a path as the server's violations do: `plans[0].name`. */
export function formatPath(path: Path): string {
  return path.map((step, index) => (typeof step === "number" ? `[${step}]` : index === 0 ? step : `.${step}`)).join("");
}

export function parsePath(text: string): Path {
  return [...text.matchAll(/\[(\d+)\]|[^.[\]]+/g)].map(([field, index]) =>
    index === undefined ? field : Number(index),
  );
}
