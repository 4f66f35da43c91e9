/**
 * The defaults of `tidegate/v2`, with which a new part of a stored definition begins. The definition itself is saved as
 * `tidegate/v1`, so that its other parts keep their behaviour.
 */

import { OBJECTS } from "@/client/schema";
import { getIn, isObject, type Json, type JsonObject } from "./json";

/** Returns those of an object, and of the objects in it. */
export function v2Defaults(object: keyof typeof OBJECTS): JsonObject {
  const fields: Record<string, { kind?: string; object?: typeof object; v2Default?: Json }> = OBJECTS[object];
  return present(
    Object.entries(fields).map(([name, field]) => [name, field.object ? v2Defaults(field.object) : field.v2Default]),
  );
}

/** Returns the configuration of a new step, from the JSON Schema of its policy. */
export function initialConfiguration(schema: Json | undefined): JsonObject {
  const entries = (...path: string[]) => Object.entries(getIn(schema, path) ?? {});
  const defaults = present(entries("properties").map(([name, field]) => [name, writtenDefault(field)]));
  return { ...defaults, ...Object.fromEntries(entries("x-form", "initial")) };
}

/** A safe default that depends on other fields is left to the node, which writes it when the definition is saved. */
function writtenDefault(field: Json): Json | undefined {
  const isConditional = getIn(field, ["x-applies"]) !== undefined;
  return getIn(field, ["x-v2-default"]) ?? (isConditional ? undefined : getIn(field, ["x-safe-default"]));
}

function present(entries: [string, Json | undefined][]): JsonObject {
  return Object.fromEntries(
    entries.filter(([, value]) => (isObject(value) ? Object.keys(value).length > 0 : value !== undefined)),
  );
}
