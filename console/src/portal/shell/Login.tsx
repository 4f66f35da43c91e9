import { Paper, Stack, Text, Title } from "@mantine/core";
import type { ReactNode } from "react";
import { Navigate, Outlet, useMatches, useSearchParams } from "react-router";
import { LoginForm } from "@/session/LoginForm";
import { usePaths } from "../paths";
import { usePortal, useVisitor } from "./context";
import { Container, useTitle } from "./Screen";

/** Leads to the path in `next` once there is a session. */
export function Login(): ReactNode {
  const [visitor, home, [parameters]] = [useVisitor(), usePaths()(), useSearchParams()];
  const next = parameters.get("next") ?? "";
  return visitor === undefined ? <LoginCard /> : <Navigate to={/^\/\w/.test(next) ? next : home} replace />;
}

/** Shows the login in place of the screens below it. */
export function LoginGate(): ReactNode {
  return useVisitor() === undefined ? <LoginCard /> : <Outlet />;
}

export function LoginCard(): ReactNode {
  const { title } = usePortal();
  const isBelowApi = useMatches().some(({ params }) => params.api);
  useTitle("Log in");
  return (
    <Container>
      <Paper withBorder shadow="xs" p="xl" maw={420} mx="auto" mt="xl">
        <Stack>
          <div>
            <Title order={isBelowApi ? 2 : 1} size="h1">
              Log in
            </Title>
            <Text size="sm" c="dimmed">
              Use your account for {title} to subscribe to APIs and manage your applications.
            </Text>
          </div>
          <LoginForm allowsToken={false} />
        </Stack>
      </Paper>
    </Container>
  );
}
