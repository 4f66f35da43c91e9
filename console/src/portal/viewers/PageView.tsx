/** Shows the content of a page, which is untrusted. Each viewer is loaded when a page first needs it. */

import type { Api, Page } from "@portal/catalogue_pb";
import { Component, type ComponentType, lazy, type ReactNode, Suspense } from "react";
import { errorMessage } from "@/client/errors";
import { ErrorAlert, Loading } from "@/ui/QueryState";

export interface ViewerProps {
  page: Page;
  /** Absent for a page of the portal. */
  api?: Api;
}

const VIEWERS: Record<string, ComponentType<ViewerProps>> = {
  markdown: lazy(() => import("./Markdown")),
  asciidoc: lazy(() => import("./AsciiDoc")),
  openapi: lazy(() => import("./OpenApi")),
  asyncapi: lazy(() => import("./AsyncApi")),
};

export function PageView({ page, api }: ViewerProps): ReactNode {
  const Viewer = VIEWERS[page.type];
  return (
    <Boundary key={`${page.id} ${page.revision}`}>
      <Suspense fallback={<Loading />}>{Viewer && <Viewer page={page} api={api} />}</Suspense>
    </Boundary>
  );
}

/** A document that a viewer fails on leaves the rest of the screen usable. */
class Boundary extends Component<{ children: ReactNode }, { error?: unknown }> {
  override state: { error?: unknown } = {};

  static getDerivedStateFromError(error: unknown) {
    return { error };
  }

  override render(): ReactNode {
    const { error } = this.state;
    if (!error) return this.props.children;
    return <ErrorAlert error={new Error(`This page cannot be shown: ${errorMessage(error)}`)} />;
  }
}
