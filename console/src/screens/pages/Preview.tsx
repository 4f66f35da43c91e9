import { PageService } from "@admin/page_pb";
import { Paper } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useEnvironment } from "@/client/calls";
import { call } from "@/client/transport";
import { useEditor } from "@/editor/context";
import { stringifyJson } from "@/editor/json";
import { ErrorAlert } from "@/ui/QueryState";
import { Prose } from "./Prose";
import type { TreePage } from "./tree";

const DELAY_MS = 400;

/** The unsaved Markdown or AsciiDoc, as the portal would show it. */
export function Preview({ page, language }: { page: TreePage; language: string }): ReactNode {
  const [editor, environment] = [useEditor(), useEnvironment()];
  const [document] = useDebouncedValue(stringifyJson({ ...editor.document, parent: page.document.parent }), DELAY_MS);
  const { data, error } = useQuery({
    queryKey: ["preview", environment, document, language],
    gcTime: 0,
    placeholderData: keepPreviousData,
    queryFn: async ({ signal }) => {
      const { content } = await call(PageService.method.previewPage, { document, language }, environment, signal);
      return page.type === "asciidoc" ? (await import("@/portal/viewers/asciidoctor")).toHtml(content) : content;
    },
  });
  return (
    <Paper
      component="section"
      aria-label="Preview"
      tabIndex={0}
      withBorder
      p="sm"
      mah="60vh"
      style={{ overflow: "auto" }}
    >
      <ErrorAlert error={error} />
      <Prose html={data ?? ""} />
    </Paper>
  );
}
