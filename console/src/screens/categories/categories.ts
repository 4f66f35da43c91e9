/** Reads the categories of the environment. */

import { ResourceService } from "@admin/resource_pb";
import { usePages } from "@/client/calls";
import { parseObject, textAt } from "@/editor/json";

export interface Category {
  id: string;
  key: string;
  name: string;
  description: string;
  order: number;
  isHidden: boolean;
  picture: string;
}

function parse({ id, name, document: text }: { id: string; name: string; document: string }): Category {
  const document = parseObject(text);
  return {
    id,
    name,
    key: textAt(document, "key"),
    description: textAt(document, "description"),
    order: Number(textAt(document, "order")),
    isHidden: textAt(document, "hidden").toLowerCase() === "true",
    picture: textAt(document, "picture"),
  };
}

/** In their order. One page has all of them. */
export function useCategories() {
  return usePages(ResourceService.method.listResources, { kind: "category", pageSize: 500 }, (page) =>
    page.resources.map(parse).sort((a, b) => a.order - b.order || a.name.localeCompare(b.name)),
  );
}

/** Returns the category that an entry of a definition names, as the node finds it. */
export function findCategory(categories: Category[], entry: string): Category | undefined {
  return (
    categories.find(({ key }) => key === entry.toLowerCase()) ??
    categories.find(({ id }) => id === entry) ??
    categories.find(({ name }) => name === entry)
  );
}
