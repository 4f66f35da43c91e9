import { type Resource, ResourceService } from "@admin/resource_pb";
import { Alert, Button, Tabs } from "@mantine/core";
import { type ReactNode, useMemo } from "react";
import { useParams } from "react-router";
import { useRead } from "@/client/calls";
import { DraftEditor } from "@/editor/DraftEditor";
import { parseObject, textAt } from "@/editor/json";
import { useDraft } from "@/editor/useDraft";
import { ActionButton } from "@/ui/ActionButton";
import { useUrlState } from "@/ui/paths";
import { Loading, QueryState } from "@/ui/QueryState";
import { Content } from "./Content";
import { Frame } from "./Frame";
import { Access, Attachments, General, Viewer } from "./settings";
import { PAGE_TYPES, type PageTree, type TreePage, usePageTree } from "./tree";

export function Component(): ReactNode {
  const [tree, { page: resource }] = [usePageTree(), useParams()];
  const query = useRead(ResourceService.method.getResource, { kind: "page", resource });
  return (
    <QueryState query={query}>
      {(stored) => (
        <QueryState query={tree.query}>
          {(pages) => {
            const page = pages.find(({ id }) => id === stored.id);
            return page && tree.rights.isLoaded ? (
              <Editor key={page.id} tree={tree} page={page} resource={stored} />
            ) : (
              <Loading />
            );
          }}
        </QueryState>
      )}
    </QueryState>
  );
}

function Editor({ tree, page, resource }: { tree: PageTree; page: TreePage; resource: Resource }): ReactNode {
  const { document, etag } = resource;
  const stored = useMemo(() => ({ document: parseObject(document), etag }), [document, etag]);
  const draft = useDraft({ kind: "Page", id: page.id, stored, isReadOnly: !tree.rights.may("DOCUMENTATION", "U") });
  const [{ tab }, update] = useUrlState({ tab: "Content" });
  const isFolder = page.type === "folder";
  const manager = textAt(stored.document, "x-tidegate-metadata", "managedBy");
  const tabs = Object.entries({
    Content: <Content page={page} />,
    Settings: <General tree={tree} page={page} />,
    Access: <Access />,
    Viewer: page.type === "openapi" && <Viewer inApi={tree.api !== ""} />,
    Attachments: !isFolder && <Attachments api={textAt(page.document, "api")} />,
  }).filter(([, panel]) => panel);
  return (
    <DraftEditor draft={draft} scope={tree.to(page.id)}>
      <Frame
        inApi={tree.api !== ""}
        title={page.title}
        description={[PAGE_TYPES.get(page.type), page.document.published ? "published" : "unpublished"].join(", ")}
        actions={
          <>
            <ActionButton variant="default" to={tree.to()}>
              All pages
            </ActionButton>
            {!isFolder && (
              <Button variant="default" component="a" href={tree.inPortal(page.id)} target="_blank">
                View in portal
              </Button>
            )}
          </>
        }
      >
        {manager && draft.isDirty && (
          <Alert color="yellow">This page comes from a file. Applying that again replaces what the file says.</Alert>
        )}
        <Tabs
          value={tab}
          onChange={(next) => update({ tab: next ?? "Content" }, { replace: true })}
          keepMounted={false}
        >
          <Tabs.List mb="sm">
            {tabs.map(([name]) => (
              <Tabs.Tab key={name} value={name}>
                {name}
              </Tabs.Tab>
            ))}
          </Tabs.List>
          {tabs.map(([name, panel]) => (
            <Tabs.Panel key={name} value={name}>
              {panel}
            </Tabs.Panel>
          ))}
        </Tabs>
      </Frame>
    </DraftEditor>
  );
}
