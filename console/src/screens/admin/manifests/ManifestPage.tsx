import { ResourceService } from "@admin/resource_pb";
import type { ReactNode } from "react";
import { useLocation, useNavigate } from "react-router";
import { useWrite } from "@/client/calls";
import type { KindName, ManifestKind } from "@/client/names";
import type { Action } from "@/client/permissions";
import { AFTER_SAVE, DraftEditor } from "@/editor/DraftEditor";
import { useDraft } from "@/editor/useDraft";
import { ActionButton } from "@/ui/ActionButton";
import { confirm } from "@/ui/dialogs";
import { Page } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { Status } from "@/ui/values";
import { ManagedBy } from "./ManagedBy";
import { type StoredResource, useStored } from "./useStored";

interface Props {
  /** As `ResourceService` names it. */
  kind: KindName;
  manifestKind: ManifestKind;
  /** Its ID or name. */
  resource: string;
  /** The title and the path segments of its list. */
  list: [string, ...string[]];
  /** What a deletion does. */
  deletion: string;
  denied(action: Action): string | undefined;
  /** Shown before the button that deletes it. */
  actions?: ReactNode;
  children: ReactNode;
}

/** The page that edits and deletes one manifest. Its children are the fields. */
export function ManifestPage(props: Props): ReactNode {
  const query = useStored(props.kind, props.resource);
  return <QueryState query={query}>{(stored) => <Editing key={stored.id} stored={stored} {...props} />}</QueryState>;
}

function Editing({
  stored,
  kind,
  manifestKind,
  list: [title, ...area],
  deletion,
  denied,
  actions,
  children,
}: Props & { stored: StoredResource }): ReactNode {
  const [{ id, name }, path, navigate] = [stored, usePaths(), useNavigate()];
  const isBuiltIn = stored.etag === "";
  const draft = useDraft({ kind: manifestKind, id, stored, isReadOnly: isBuiltIn || denied("U") !== undefined });
  const remove = useWrite(ResourceService.method.deleteResource, {
    success: `${name} deleted`,
    onSuccess: () => {
      draft.discard();
      navigate(path(...area), AFTER_SAVE);
    },
  });
  const askToDelete = () =>
    confirm({
      title: `Delete ${name}?`,
      message: deletion,
      action: "Delete",
      typed: name,
      onConfirm: () => remove.mutate({ kind, resource: id }),
    });
  return (
    <Page
      title={name}
      parents={[[title, path(...area)]]}
      badges={isBuiltIn ? <Status tone="off">Built in, read-only</Status> : <ManagedBy document={stored.document} />}
      actions={
        <>
          {actions}
          {!isBuiltIn && (
            <ActionButton variant="default" denied={denied("D")} loading={remove.isPending} onClick={askToDelete}>
              Delete
            </ActionButton>
          )}
        </>
      }
    >
      <DraftEditor draft={draft} scope={useLocation().pathname}>
        {children}
      </DraftEditor>
    </Page>
  );
}
