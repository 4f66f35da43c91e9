import { Code } from "@connectrpc/connect";
import { Button, Group, Stack, Text, Title } from "@mantine/core";
import type { ReactNode } from "react";
import { Link, useRouteError } from "react-router";
import { hasCode } from "@/client/errors";
import { type Query, QueryState } from "@/ui/QueryState";
import { useReloadWhenReachable } from "@/ui/useReloadWhenReachable";
import { useLoginPath, usePaths } from "../paths";
import { useVisitor } from "./context";
import { Container } from "./Screen";

function Problem({ title, text, children }: { title: string; text: string; children: ReactNode }): ReactNode {
  return (
    <Stack align="center" gap="xs" py={64} px="md" ta="center">
      <Title order={1}>{title}</Title>
      <Text c="dimmed" maw={480}>
        {text}
      </Text>
      <Group gap="xs" mt="sm" justify="center">
        {children}
      </Group>
    </Stack>
  );
}

/** What is hidden from the visitor looks the same as what does not exist. */
export function NotFound({ noun = "page" }: { noun?: string }): ReactNode {
  const [visitor, home, login] = [useVisitor(), usePaths()(), useLoginPath()];
  const hasPortal = noun !== "portal";
  return (
    <Problem title="Not found" text={`This ${noun} does not exist, or you do not have access to it.`}>
      {hasPortal && visitor === undefined && (
        <Button component={Link} to={login}>
          Log in
        </Button>
      )}
      <Button component={Link} to={hasPortal ? home : "/"} variant="default">
        Browse APIs
      </Button>
    </Problem>
  );
}

interface FoundProps<T> {
  query: Query<T>;
  noun: string;
  children(data: T): ReactNode;
}

/** Shows what a screen is about once it is loaded. */
export function Found<T>({ query, noun, children }: FoundProps<T>): ReactNode {
  if (hasCode(query.error, Code.NotFound)) return <NotFound noun={noun} />;
  const state = <QueryState query={query}>{children}</QueryState>;
  return query.data === undefined ? <Container>{state}</Container> : state;
}

/** Shown when the code of a screen cannot be loaded, as after an upgrade, or has failed. */
export function RouteError(): ReactNode {
  return (
    <Problem title="This page cannot be shown" text={useReloadWhenReachable(useRouteError())}>
      <Button variant="default" onClick={() => location.reload()}>
        Reload
      </Button>
    </Problem>
  );
}
