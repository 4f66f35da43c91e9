import { PageService } from "@admin/page_pb";
import type { ReactNode } from "react";
import { useNavigate } from "react-router";
import { notifyError, useWrite } from "@/client/calls";
import { formatOf } from "@/screens/apis/openapi";
import { UploadButton } from "@/ui/UploadButton";
import type { PageTree } from "./tree";

function typeOf(fileName: string, text: string): string | undefined {
  if (/\.(md|markdown)$/i.test(fileName)) return "markdown";
  if (/\.(adoc|asciidoc)$/i.test(fileName)) return "asciidoc";
  const format = formatOf(text);
  return format === "WSDL" ? undefined : format?.toLowerCase();
}

/** Makes an unpublished page of a file, and opens it. */
export function UploadPage({ tree, denied }: { tree: PageTree; denied?: string }): ReactNode {
  const navigate = useNavigate();
  const write = useWrite(PageService.method.createPage, {
    success: "Page uploaded",
    onSuccess: ({ id }) => navigate(tree.to(id)),
  });
  const upload = (content: string, fileName: string) => {
    const type = typeOf(fileName, content);
    if (!type)
      return notifyError(new Error(`${fileName} is not Markdown (.md), AsciiDoc (.adoc), OpenAPI or AsyncAPI.`));
    const heading = { markdown: /^\s*# +(.+)/, asciidoc: /^\s*= +(.+)/ }[type]?.exec(content)?.[1]?.trim();
    write.mutate({
      document: JSON.stringify({ api: tree.api, title: heading || fileName.replace(/\.\w+$/, ""), type, content }),
    });
  };
  return (
    <UploadButton denied={denied} loading={write.isPending} onText={upload}>
      Upload
    </UploadButton>
  );
}
