import { Group, SegmentedControl, Stack, Text } from "@mantine/core";
import { lazy, type ReactNode, Suspense, useMemo, useState } from "react";
import { Loading } from "@/ui/QueryState";
import { useVisitor } from "../shell/context";
import { DownloadButton } from "./DownloadButton";
import { parseIsolated, withServers } from "./isolate";
import type { ViewerProps } from "./PageView";

const Redoc = lazy(() => import("./Redoc"));
const SwaggerUi = lazy(() => import("./SwaggerUi"));

export default function OpenApi({ page, api }: ViewerProps): ReactNode {
  const { viewer, tryIt, tryItAnonymous, tryItURL } = page.configuration;
  const [visitor, [view, setView]] = [useVisitor(), useState("Reference")];
  const urls = useMemo(() => (tryItURL ? [tryItURL] : (api?.urls ?? [])), [tryItURL, api?.urls]);
  const document = useMemo(() => withServers(parseIsolated(page.content), urls), [page.content, urls]);
  const mayTry = tryIt === "true" && (visitor !== undefined || tryItAnonymous === "true");
  const isRedoc = viewer?.toLowerCase() === "redoc";
  return (
    <Stack gap="sm">
      <Group gap="xs">
        {/* Redoc cannot send requests. */}
        {isRedoc && mayTry && (
          <SegmentedControl
            size="xs"
            aria-label="View"
            data={["Reference", "Try it"]}
            value={view}
            onChange={setView}
          />
        )}
        {tryIt === "true" && !mayTry && (
          <Text size="sm" c="dimmed">
            Log in to try this API.
          </Text>
        )}
        <DownloadButton page={page} content={() => withServers(JSON.parse(page.content), urls)} />
      </Group>
      <Suspense fallback={<Loading />}>
        {isRedoc && view === "Reference" ? (
          <Redoc document={document} />
        ) : (
          <SwaggerUi document={document} settings={page.configuration} urls={urls} api={api} mayTry={mayTry} />
        )}
      </Suspense>
    </Stack>
  );
}
