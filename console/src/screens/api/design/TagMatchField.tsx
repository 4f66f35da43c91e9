import type { ReactNode } from "react";
import { useEditor } from "@/editor/context";
import { SelectField } from "@/editor/fields";
import { listAt, type Path } from "@/editor/json";

const OPTIONS = [
  { value: "any", label: "Any of these tags" },
  { value: "all", label: "All of these tags" },
];

/** Asks how many of its sharding tags an edge needs, once the object at `path` has several. */
export function TagMatchField({ path }: { path: Path }): ReactNode {
  const { document } = useEditor();
  if (listAt(document, ...path, "tags").length < 2) return null;
  return <SelectField path={[...path, "tagMatch"]} label="An edge needs" options={OPTIONS} byDefault="any" />;
}
