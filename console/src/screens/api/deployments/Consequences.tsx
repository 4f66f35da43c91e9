/** What a deployment or a rollback will do, before the click. */

import { type Api, ApiService, type Notice } from "@admin/api_pb";
import { Alert, List, Text } from "@mantine/core";
import { type ReactNode, useMemo } from "react";
import { useRead } from "@/client/calls";
import { describeNotice } from "@/client/notices";
import { ErrorAlert, Loading } from "@/ui/QueryState";
import { describeChanges } from "./changes";
import { useVersion, VersionDiff } from "./versions";

/** The codes of notices about what no further deployment brings back. */
const IRREVERSIBLE = ["draft-changes-lost", "plan-stays-closed"];

/** Reads the warnings for deploying a version, or why that is not possible. */
export function usePreview(api: Api, to: number, enabled: boolean) {
  return useRead(ApiService.method.previewDeployment, { api: api.id, rollbackTo: BigInt(to) }, { enabled });
}

interface Props {
  api: Api;
  /** The number of a deployment, or `DRAFT`. */
  to: number;
  preview: ReturnType<typeof usePreview>;
  /** Whether the caller may read the definition. */
  showsChanges: boolean;
  /** The inputs of the dialog, which stand above the diff. */
  children: ReactNode;
}

export function Consequences({ api, to, preview, showsChanges, children }: Props): ReactNode {
  const notices = Map.groupBy(preview.data?.notices ?? [], ({ code }) => IRREVERSIBLE.includes(code));
  return (
    <>
      {showsChanges && <Summary api={api} to={to} />}
      <ErrorAlert error={preview.error} />
      {preview.isLoading && <Loading />}
      <Messages color="red" title="Cannot be undone" messages={notices.get(true) ?? []} />
      <Messages color="yellow" title="Warnings" messages={notices.get(false) ?? []} />
      {children}
      {showsChanges && <VersionDiff api={api} to={to} />}
    </>
  );
}

function Summary({ api, to }: Pick<Props, "api" | "to">): ReactNode {
  const [before, after] = [useVersion(api, Number(api.deploymentNumber) || undefined).data, useVersion(api, to).data];
  const [from, next] = [before?.value, after?.value];
  const changes = useMemo(() => describeChanges(from, next), [from, next]);
  if (!before || !after) return null;
  return (
    <section aria-label="Summary">
      <Text size="sm" fw={600}>
        {api.deploymentNumber > 0n
          ? `Compared with deployment ${api.deploymentNumber}, to which you can roll back:`
          : "The first deployment:"}
      </Text>
      <Lines lines={changes.length > 0 ? changes : ["Addresses, endpoints, plans and policies stay as they are."]} />
    </section>
  );
}

/** A titled list of notices; nothing without any. */
export function Messages({
  color,
  title,
  messages,
}: {
  color: string;
  title: string;
  messages: (Notice | string)[];
}): ReactNode {
  const text = (one: Notice | string) =>
    typeof one === "string" ? one : `${describeNotice(one)}${one.path && ` (${one.path})`}`;
  return (
    messages.length > 0 && (
      <Alert role="region" color={color} title={title} py="xs">
        <Lines lines={messages.map(text)} />
      </Alert>
    )
  );
}

function Lines({ lines }: { lines: string[] }): ReactNode {
  return (
    <List
      size="sm"
      mah={168}
      tabIndex={lines.length > 3 ? 0 : undefined}
      style={{ overflowY: "auto", overflowWrap: "anywhere" }}
    >
      {[...new Set(lines)].map((line) => (
        <List.Item key={line}>{line}</List.Item>
      ))}
    </List>
  );
}
