import { PageService } from "@admin/page_pb";
import { ResourceService } from "@admin/resource_pb";
import { Anchor, Badge, Code, Group } from "@mantine/core";
import { IconFileText, IconFolder } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { useWrite } from "@/client/calls";
import { listAt, textAt } from "@/editor/json";
import { RowActions } from "@/screens/subscriptions/RowActions";
import { ActionButton } from "@/ui/ActionButton";
import { DataTable } from "@/ui/DataTable";
import { confirm } from "@/ui/dialogs";
import { Empty } from "@/ui/Empty";
import { useUrlState } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { Status } from "@/ui/values";
import { Frame } from "./Frame";
import { NewPageDialog } from "./NewPageDialog";
import { PAGE_TYPES, type PageTree, type TreePage, usePageTree } from "./tree";
import { UploadPage } from "./UploadPage";

export function Component(): ReactNode {
  const tree = usePageTree();
  const [{ dialog }, update] = useUrlState({ dialog: "" });
  const denied = tree.rights.denied("DOCUMENTATION", "C");
  return (
    <Frame
      inApi={tree.api !== ""}
      title={tree.api ? "Documentation" : "Portal pages"}
      description="The portal shows published pages at once, without a deployment."
      actions={
        <>
          <ActionButton variant="default" denied={denied} onClick={() => update({ dialog: "folder" })}>
            New folder
          </ActionButton>
          <UploadPage tree={tree} denied={denied} />
          <ActionButton denied={denied} onClick={() => update({ dialog: "page" })}>
            New page
          </ActionButton>
        </>
      }
    >
      <QueryState query={tree.query}>{(pages) => <Tree tree={tree} pages={pages} />}</QueryState>
      {dialog && (
        <NewPageDialog
          tree={tree}
          isFolder={dialog === "folder"}
          onClose={() => update({ dialog: "" }, { replace: true })}
        />
      )}
    </Frame>
  );
}

function Tree({ tree, pages }: { tree: PageTree; pages: TreePage[] }): ReactNode {
  const actionsOf = useActions(tree, pages);
  return (
    <DataTable
      label="Pages"
      rows={pages}
      rowKey={({ id }) => id}
      columns={[
        { title: "Title", cell: (page) => <PageTitle page={page} to={tree.to(page.id)} /> },
        { title: "Type", cell: ({ type }) => PAGE_TYPES.get(type) },
        { title: "Status", cell: (page) => <PageStatus page={page} /> },
        { title: "Readers", cell: readers },
        { title: "Actions", cell: (page) => <RowActions name={page.title} {...actionsOf(page)} /> },
      ]}
      empty={
        <Empty
          title="No pages yet"
          description={
            <>
              Write or upload one here, or store a folder of files with <Code>tidegate page apply</Code>.
            </>
          }
        />
      }
    />
  );
}

function PageTitle({ page, to }: { page: TreePage; to: string }): ReactNode {
  const Icon = page.type === "folder" ? IconFolder : IconFileText;
  return (
    <Group gap={6} pl={page.above.length * 20}>
      <Group gap={6} wrap="nowrap">
        <Icon size={16} aria-hidden style={{ flexShrink: 0 }} />
        <Anchor component={Link} to={to} size="sm" miw={64} style={{ overflowWrap: "anywhere" }}>
          {page.title}
        </Anchor>
      </Group>
      {page.document.homepage === true && <Badge color="gray">Home page</Badge>}
      {page.stored.isTerms && <Badge color="gray">Terms</Badge>}
    </Group>
  );
}

function PageStatus({ page }: { page: TreePage }): ReactNode {
  if (!page.document.published) return <Status tone="pending">Unpublished</Status>;
  const isHidden = page.above.some(({ document }) => !document.published);
  return isHidden ? <Status tone="warning">Folder unpublished</Status> : <Status tone="ok">Published</Status>;
}

function readers(page: TreePage): string {
  const all = [...page.above, page].map(({ document }) => document);
  if (all.some((one) => ["groups", "roles"].some((field) => listAt(one, "access", field).length > 0)))
    return "Restricted";
  return all.some((one) => textAt(one, "visibility") === "private") ? "Logged in" : "Everyone";
}

function useActions({ rights }: PageTree, pages: TreePage[]) {
  const change = useWrite(PageService.method.updatePage);
  const remove = useWrite(ResourceService.method.deleteResource, { success: "Page deleted" });
  const denied = rights.denied("DOCUMENTATION", "U");
  return (page: TreePage) => {
    const { id, title, document, position } = page;
    const set = (fields: object) => () => change.mutate({ page: id, fields: JSON.stringify(fields) });
    const move = (by: number) => () => change.mutate({ page: id, position: position + by });
    const siblings = page.above.at(-1)?.children ?? pages.filter(({ above }) => above.length === 0);
    const inUse = page.stored.isTerms ? "A plan has it as its terms and conditions" : undefined;
    const askToDelete = () =>
      confirm({
        title: `Delete ${title}?`,
        message: "Its translations and revisions are deleted too. This cannot be undone.",
        action: "Delete",
        onConfirm: () => remove.mutate({ kind: "page", resource: id }),
      });
    return {
      first: document.published
        ? { label: "Unpublish", denied: denied ?? inUse, onClick: set({ published: false }) }
        : { label: "Publish", denied, onClick: set({ published: true }) },
      more: [
        position > 0 && { label: "Move up", denied, onClick: move(-1) },
        position < siblings.length - 1 && { label: "Move down", denied, onClick: move(1) },
        page.type !== "folder" &&
          !document.homepage && { label: "Use as home page", denied, onClick: set({ homepage: true }) },
        {
          label: "Delete",
          denied: rights.denied("DOCUMENTATION", "D") ?? (page.children.length > 0 ? "The folder is not empty" : inUse),
          isDangerous: true,
          onClick: askToDelete,
        },
      ],
    };
  };
}
