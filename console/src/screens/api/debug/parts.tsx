/** The parts of a trace. */

import { Code, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";
import type { Change, FailureTrace, TracedMessage } from "@/gen/tidegate/report/v1/trace_pb";
import { Status } from "@/ui/values";
import classes from "./trace.module.css";

export function duration(us: bigint): string {
  return us < 1000n ? `${us} µs` : `${(Number(us) / 1000).toFixed(1)} ms`;
}

export function HttpStatus({ response }: { response: TracedMessage | undefined }): ReactNode {
  if (!response) return <Status tone="error">No response</Status>;
  const { status } = response;
  return <Status tone={status < 400 ? "ok" : status < 500 ? "warning" : "error"}>{status}</Status>;
}

export function Failure({ failure }: { failure: FailureTrace | undefined }): ReactNode {
  return (
    failure && (
      <Text size="sm" c="var(--mantine-color-error)">
        {[failure.status, failure.key, failure.message, failure.cause].filter(Boolean).join(" · ")}
      </Text>
    )
  );
}

export function Changes({ changes }: { changes: Change[] }): ReactNode {
  return changes.map(({ part, name, before, after }) => (
    <div key={[part, name, before, after].join()} className={classes.change}>
      <Text size="xs" c="dimmed">
        {part.replace(".", " ")} <b>{name}</b>
      </Text>
      <div>
        {before !== undefined && <del>{before}</del>}
        {after !== undefined && <ins>{after}</ins>}
      </div>
    </div>
  ));
}

/** The headers and the body of a request or a response, which fold. */
export function Message({
  title,
  message,
  isOpen,
}: {
  title: string;
  message?: TracedMessage;
  isOpen?: boolean;
}): ReactNode {
  if (!message) return null;
  const head = message.headers.map(({ name, value }) => `${name}: ${value}`).join("\n");
  return (
    <details open={isOpen}>
      <Text component="summary" size="xs" c="dimmed" py={3} style={{ cursor: "pointer" }}>
        {title}
      </Text>
      <Stack gap={4}>
        {head && (
          <Code block className={classes.text}>
            {head}
          </Code>
        )}
        {message.body && (
          <Code block className={classes.text}>
            {message.body}
          </Code>
        )}
        {!head && !message.body && <Text size="xs">No headers and no text.</Text>}
      </Stack>
    </details>
  );
}
