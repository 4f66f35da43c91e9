import { Badge, Code, Group, Stack, Text, Title } from "@mantine/core";
import { type ReactNode, useMemo } from "react";
import { getIn, type JsonObject, listAt, parseObject, textAt } from "@/editor/json";
import { Empty } from "@/ui/Empty";
import classes from "./asyncapi.module.css";
import { DownloadButton } from "./DownloadButton";
import { entriesOf, type Operation, operationsOf } from "./outline";
import type { ViewerProps } from "./PageView";
import { Description, Disclosure } from "./parts";
import { Schema } from "./Schema";

/** More start closed. */
const OPEN_OPERATIONS_MAX = 5;

export default function AsyncApi({ page, api }: ViewerProps): ReactNode {
  const document = useMemo(() => parseObject(page.content), [page.content]);
  const operations = operationsOf(document);
  // The clients of an API connect to the gateway instead.
  const servers = api ? [] : entriesOf(document, document.servers);
  return (
    <Stack>
      <Group gap="xs">
        <Title order={2} fz="1.5rem">
          {textAt(document, "info", "title") || page.title}
        </Title>
        {textAt(document, "info", "version") && <Badge color="gray">{textAt(document, "info", "version")}</Badge>}
        <Badge>AsyncAPI {textAt(document, "asyncapi")}</Badge>
        <DownloadButton page={page} content={() => JSON.parse(page.content)} />
      </Group>
      <Description text={textAt(document, "info", "description")} />
      {servers.length > 0 && <Title order={3}>Servers</Title>}
      {servers.map(([name, server]) => (
        <Group key={name} gap="xs">
          {name}
          <Code>{textAt(server, "url") || textAt(server, "host") + textAt(server, "pathname")}</Code>
          <Badge color="gray">{textAt(server, "protocol")}</Badge>
        </Group>
      ))}
      <Title order={3}>Operations</Title>
      {operations.length === 0 && <Empty title="This document has no operations" />}
      {operations.map((operation) => (
        <Disclosure
          key={operation.id}
          className={classes.operation}
          startsOpen={operations.length <= OPEN_OPERATIONS_MAX}
          summary={
            <>
              <Badge color={operation.action === "Publish" ? "green" : "blue"}>{operation.action}</Badge>{" "}
              <code>{operation.address}</code> {operation.summary}
            </>
          }
        >
          <Details document={document} operation={operation} />
        </Disclosure>
      ))}
    </Stack>
  );
}

function Details({ document, operation }: { document: JsonObject; operation: Operation }): ReactNode {
  const { description, parameters, messages } = operation;
  const properties = Object.fromEntries(
    parameters.map(([name, { schema, ...rest }]) => [name, { type: "string", ...(schema as object), ...rest }]),
  );
  return (
    <Stack gap="sm" p="md">
      <Description text={description} />
      {parameters.length > 0 && (
        <Part title="Parameters">
          <Schema document={document} schema={{ properties }} />
        </Part>
      )}
      {[...messages.entries()].map(([position, message]) => (
        <Message key={position} document={document} message={message} />
      ))}
    </Stack>
  );
}

function Message({ document, message }: { document: JsonObject; message: JsonObject }): ReactNode {
  const contentType = textAt(message, "contentType") || textAt(document, "defaultContentType");
  const example = getIn(listAt(message, "examples")[0], ["payload"]);
  return (
    <>
      <Group gap="xs">
        <Title order={4} size="h3">
          {textAt(message, "title") || textAt(message, "name") || "Message"}
        </Title>
        {contentType && <Badge color="gray">{contentType}</Badge>}
      </Group>
      <Description text={textAt(message, "description") || textAt(message, "summary")} />
      {(["Headers", "Payload"] as const).map((title) => {
        const schema = message[title.toLowerCase()];
        return (
          schema && (
            <Part key={title} title={title}>
              <Schema document={document} schema={schema} />
            </Part>
          )
        );
      })}
      {example !== undefined && (
        <Part title="Example">
          <Code block tabIndex={0}>
            {JSON.stringify(example, (_, value) => (typeof value === "bigint" ? String(value) : value), 2)}
          </Code>
        </Part>
      )}
    </>
  );
}

function Part({ title, children }: { title: string; children: ReactNode }): ReactNode {
  return (
    <div>
      <Text size="xs" c="dimmed" fw={600} mb={4}>
        {title}
      </Text>
      {children}
    </div>
  );
}
