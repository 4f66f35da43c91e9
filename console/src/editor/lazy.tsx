/** CodeMirror and the YAML parser are loaded when a screen first shows them. */

import { type ComponentProps, lazy, type ReactNode, Suspense } from "react";
import { Loading } from "@/ui/QueryState";

const Yaml = lazy(() => import("./YamlEditor"));
const Code = lazy(() => import("./CodeEditor"));
const Diff = lazy(() => import("./DiffView"));

export function YamlEditor(props: ComponentProps<typeof Yaml>): ReactNode {
  return (
    <Suspense fallback={<Loading />}>
      <Yaml {...props} />
    </Suspense>
  );
}

export function CodeEditor(props: ComponentProps<typeof Code>): ReactNode {
  return (
    <Suspense fallback={<Loading />}>
      <Code {...props} />
    </Suspense>
  );
}

export function DiffView(props: ComponentProps<typeof Diff>): ReactNode {
  return (
    <Suspense fallback={<Loading />}>
      <Diff {...props} />
    </Suspense>
  );
}
