/** Divides the fields of a configuration into the main ones and the advanced ones, by `x-form` in its schema. */

import { getIn, isObject, type Json, listAt, textAt } from "../json";
import { type Property, shapeOf } from "./shape";
import { labelOf } from "./words";

export interface Field extends Property {
  /** Its path in the configuration. */
  at: string[];
  label: string;
}

export interface Layout {
  /** The main fields. Those of one row stand side by side. */
  rows: Field[][];
  advanced: Field[];
}

/** A form without annotations shows up to this many fields. A longer one begins with its first, and all required ones. */
const SHORT_FORM_MAX = 6;
const FIRST_FIELDS = 4;

function fieldsOf(root: Json, value: Json | undefined, parent?: Field): Field[] {
  const at = parent?.at ?? [];
  const shape = shapeOf(parent ? parent.schema : root, root, getIn(value, at));
  if (shape.kind !== "object") return [];
  return shape.properties.map((property) => ({
    ...property,
    at: [...at, property.name],
    label: labelOf(property.name),
  }));
}

/** Returns the field at a dotted path; nothing if the schema lacks it, or if `value` has no object around it. */
export function fieldAt(root: Json, value: Json | undefined, path: string): Field | undefined {
  let field: Field | undefined;
  for (const name of path.split(".")) {
    field = fieldsOf(root, value, field).find((one) => one.name === name);
    if (!field) return undefined;
  }
  return field;
}

function mainRows(root: Json, value: Json | undefined): Field[][] {
  const annotated = listAt(root, "x-form", "rows").filter(isObject);
  if (annotated.length > 0) {
    const row = (labels: object) =>
      Object.entries(labels).flatMap(([path, label]) => {
        const field = fieldAt(root, value, path);
        return field ? { ...field, label: textAt(label) } : [];
      });
    return annotated.map(row).filter((fields) => fields.length > 0);
  }
  const all = fieldsOf(root, value);
  return all
    .filter(({ isRequired }, index) => all.length <= SHORT_FORM_MAX || index < FIRST_FIELDS || isRequired)
    .map((field) => [field]);
}

/** Every field of the schema is in exactly one of the two parts. Both are empty if `value` has no form. */
export function layoutOf(root: Json, value: Json | undefined): Layout {
  const rows = mainRows(root, value);
  const shown = rows.flat().map(({ at }) => at.join("."));
  const others = (parent?: Field): Field[] =>
    fieldsOf(root, value, parent).flatMap((field) => {
      const path = field.at.join(".");
      if (shown.includes(path)) return [];
      return shown.some((one) => one.startsWith(`${path}.`)) ? others(field) : field;
    });
  return { rows, advanced: others() };
}
