import { Paper } from "@mantine/core";
import type { Api, Page } from "@portal/catalogue_pb";
import type { ReactNode } from "react";
import { useParams } from "react-router";
import { Empty } from "@/ui/Empty";
import { QueryState } from "@/ui/QueryState";
import { usePaths } from "../paths";
import shell from "../shell/shell.module.css";
import { Article } from "./Article";
import { PageTree } from "./PageTree";
import { usePageList } from "./reading";

/** The pages of an API, or without one those of the portal, with the page of the URL or else the first. */
export function Documentation({ api }: { api?: Api }): ReactNode {
  const [path, parameters, query] = [usePaths(), useParams(), usePageList(api?.id ?? "")];
  const to = (id: string) => path(...(parameters.api ? ["apis", parameters.api] : []), "pages", id);
  // An API's home page is its overview.
  const pages = query.data?.pages.filter(({ id }) => id !== api?.homePageId) ?? [];
  const isFolder = pages.some(({ id, type }) => id === parameters.page && type === "folder");
  const fallback = () => pages.find(({ homepage }) => homepage)?.id ?? firstPage(pages, "");
  const current = isFolder ? firstPage(pages, parameters.page) : (parameters.page ?? fallback());
  const empty = () => (
    <Paper withBorder>
      <Empty title="No pages yet" description="Published pages appear here." />
    </Paper>
  );
  return (
    <div className={pages.length > 0 || query.isPending ? shell.columns : undefined}>
      <PageTree pages={pages} current={current} to={to} />
      {current ? <Article key={current} api={api} id={current} /> : <QueryState query={query}>{empty}</QueryState>}
    </div>
  );
}

function firstPage(pages: Page[], parent: string | undefined): string | undefined {
  return pages
    .filter(({ parentId }) => parentId === parent)
    .map(({ id, type }) => (type === "folder" ? firstPage(pages, id) : id))
    .find(Boolean);
}
