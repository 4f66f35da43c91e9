/** The pages of the API in the URL, or else of the portal. */

import { type PageDocument, PageService } from "@admin/page_pb";
import { useMemo } from "react";
import { useParams } from "react-router";
import { useEnvironment, useRead } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { type JsonObject, parseObject, textAt } from "@/editor/json";
import { usePaths } from "@/ui/paths";

export const PAGE_TYPES = new Map([
  ["markdown", "Markdown"],
  ["asciidoc", "AsciiDoc"],
  ["openapi", "OpenAPI"],
  ["asyncapi", "AsyncAPI"],
  ["folder", "Folder"],
]);

export interface TreePage {
  stored: PageDocument;
  /** Without content. */
  document: JsonObject;
  id: string;
  title: string;
  type: string;
  /** The folders above it, from the top. */
  above: TreePage[];
  /** Its place in its folder, from 0. */
  position: number;
  children: TreePage[];
}

function nest(pages: PageDocument[]): TreePage[] {
  const [byId, top] = [new Map<string, TreePage>(), [] as TreePage[]];
  for (const stored of pages) {
    const document = parseObject(stored.document);
    const parent = byId.get(textAt(document, "parent"));
    const siblings = parent?.children ?? top;
    const page = {
      stored,
      document,
      id: stored.id,
      title: textAt(document, "title") || stored.name,
      type: textAt(document, "type"),
      above: parent ? [...parent.above, parent] : [],
      position: siblings.length,
      children: [],
    };
    siblings.push(page);
    byId.set(page.id, page);
  }
  return [...byId.values()];
}

/** Returns the titles from the top down to a page. */
export function titlePath(page: TreePage): string {
  return [...page.above, page].map(({ title }) => title).join(" / ");
}

export function isDescription(type: string): boolean {
  return type === "openapi" || type === "asyncapi";
}

export function usePageTree() {
  const [{ api = "" }, environment, paths] = [useParams(), useEnvironment(), usePaths()];
  const { data, error, refetch } = useRead(PageService.method.listPageTree, { api });
  const pages = useMemo(() => data && nest(data.pages), [data]);
  const portal = environment === "DEFAULT" ? ["portal"] : ["portal", "environments", environment];
  return {
    /** Its ID or name; empty for the portal. */
    api,
    query: { data: pages, error, refetch },
    rights: useRights(api ? { api } : "environment"),
    /** Returns the path of a page's editor, or of the tree. */
    to: (id = "") => paths(api && "apis", api, "documentation", id),
    inPortal: (id: string) =>
      `/${[...portal, ...(api ? ["apis", api] : []), "pages", id].map(encodeURIComponent).join("/")}`,
  };
}

export type PageTree = ReturnType<typeof usePageTree>;
