import { MultiSelect } from "@mantine/core";
import type { ReactNode } from "react";
import { useField } from "@/editor/fields";
import { listAt, textAt } from "@/editor/json";
import { findCategory, useCategories } from "./categories";

/** Chooses the categories of an API, and writes their keys. An entry that names none stays until it is removed. */
export function CategoriesField(): ReactNode {
  const categories = useCategories().data ?? [];
  const { value, set, input } = useField({
    path: ["categories"],
    label: "Categories",
    description: "Where lists and the portal show this API.",
  });
  const entries = listAt(value).map((entry) => textAt(entry));
  const unknown = new Set(entries.filter((entry) => entry && !findCategory(categories, entry)));
  return (
    <MultiSelect
      {...input}
      searchable
      nothingFoundMessage="No such category"
      data={[
        ...categories.map(({ key, name }) => ({ value: key, label: name })),
        ...Array.from(unknown, (entry) => ({ value: entry, label: entry })),
      ]}
      value={[...new Set(entries.filter(Boolean).map((entry) => findCategory(categories, entry)?.key ?? entry))]}
      onChange={(keys) => set(keys.length > 0 ? keys : undefined)}
    />
  );
}
