import type { ReactNode } from "react";
import { Html } from "./Html";
import type { ViewerProps } from "./PageView";

/** The node has converted it. */
export default function Markdown({ page }: ViewerProps): ReactNode {
  return <Html html={page.content} title={page.title} />;
}
