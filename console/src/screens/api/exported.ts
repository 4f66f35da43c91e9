/** Turns the export of an API into a document for the YAML editor. */

import type { Edition } from "@/editor/context";
import { getIn, isObject, type Json, type JsonObject, textAt } from "@/editor/json";
import type { Stored } from "@/editor/useDraft";
import { fromYaml } from "@/editor/yaml";

/** An export fills these in from the present. They have their own screens. */
const MEMBERSHIPS = ["groups", "members"];
/** Without `stored`, the draft's references to pages and files stay references. */
export const EXCLUDED_PARTS = ["stored", ...MEMBERSHIPS];

/** An API that `tidegate/v2` would reject is exported as `tidegate/v1`. */
export function editionOf(text: string): Edition {
  return /^apiVersion: "?tidegate\/v2/m.test(text) ? "v2" : "v1";
}

const fieldsOf = (value: Json | undefined): JsonObject => (isObject(value) ? value : {});

/** `canonical` is the stored draft, whose memberships are kept. */
export function readExport(text: string, canonical: JsonObject): { stored: Stored; warnings: string[] } {
  const parsed = fromYaml(text);
  if ("problem" in parsed) throw new Error(parsed.problem.message);
  const { name, id, etag: _etag, ...metadata } = fieldsOf(getIn(parsed.value, ["metadata"]));
  // Saving must not start or stop the API.
  const { state: _state, ...spec } = fieldsOf(getIn(parsed.value, ["spec"]));
  const excluded = Object.entries(canonical).filter(([field]) => MEMBERSHIPS.includes(field));
  const document: JsonObject = { name, id, ...spec, ...Object.fromEntries(excluded) };
  if (Object.keys(metadata).length > 0) document["x-tidegate-metadata"] = metadata;
  const comments = text.match(/^(# .*\n)*/)?.[0] ?? "";
  return {
    stored: { document, etag: textAt(parsed.value, "metadata", "etag") },
    warnings: comments.match(/(?<=^# ).*/gm) ?? [],
  };
}
