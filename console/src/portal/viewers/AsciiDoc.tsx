import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { QueryState } from "@/ui/QueryState";
import { toHtml } from "./asciidoctor";
import { Html } from "./Html";
import type { ViewerProps } from "./PageView";

export default function AsciiDoc({ page }: ViewerProps): ReactNode {
  const query = useQuery({
    queryKey: ["asciidoc", page.content],
    queryFn: () => toHtml(page.content),
    staleTime: "static",
  });
  return <QueryState query={query}>{(html) => <Html html={html} title={page.title} />}</QueryState>;
}
