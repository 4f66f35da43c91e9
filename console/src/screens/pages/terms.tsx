/** The terms and conditions of plans and subscriptions. */

import { PageService } from "@admin/page_pb";
import type { PageRevision } from "@admin/subscription_pb";
import { Anchor, Modal } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useRead } from "@/client/calls";
import { useEditor } from "@/editor/context";
import { SelectField } from "@/editor/fields";
import { type Path, textAt } from "@/editor/json";
import { QueryState } from "@/ui/QueryState";
import { Prose } from "./Prose";
import { titlePath, usePageTree } from "./tree";

/** Chooses the page of a plan. */
export function TermsField({ path }: { path: Path }): ReactNode {
  const current = textAt(useEditor().document, ...path);
  const pages = usePageTree().query.data?.filter(({ type, document }) => type === "markdown" && document.published);
  const options = pages?.map((page) => ({
    value: page.stored.name === current ? current : page.id,
    label: titlePath(page),
  }));
  const isUnknown = current && options?.every(({ value }) => value !== current);
  return (
    <SelectField
      path={path}
      label="Terms and conditions"
      description={
        isUnknown
          ? "This is not a published Markdown page of the API, so consumers cannot subscribe."
          : "A published Markdown page that consumers must accept."
      }
      placeholder="None"
      options={options ?? []}
    />
  );
}

/** Opens the text that was accepted for the subscription `id`. */
export function AcceptedTerms({ id, terms }: { id: string; terms: PageRevision }): ReactNode {
  const [isOpen, setIsOpen] = useState(false);
  const query = useRead(PageService.method.getAcceptedTerms, { id }, { enabled: isOpen });
  return (
    <>
      <Anchor component="button" type="button" size="sm" onClick={() => setIsOpen(true)}>
        Revision {String(terms.revision)}
      </Anchor>
      <Modal opened={isOpen} onClose={() => setIsOpen(false)} title={query.data?.title ?? "Accepted terms"} size="xl">
        <QueryState query={query}>{({ html }) => <Prose html={html} />}</QueryState>
      </Modal>
    </>
  );
}
