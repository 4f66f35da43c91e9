import { Anchor, Group, Paper, Stack, Text, Title } from "@mantine/core";
import type { ReactNode } from "react";
import { Link, Navigate, Outlet, useMatches, useSearchParams } from "react-router";
import { LoginForm } from "@/session/LoginForm";
import { localPath, useLoginPath, usePaths } from "../paths";
import { usePortal, useVisitor } from "./context";
import { Container, useTitle } from "./Screen";

/** Leads to the path in `next` once there is a session. */
export function Login(): ReactNode {
  const [visitor, home, [parameters]] = [useVisitor(), usePaths()(), useSearchParams()];

  return visitor === undefined ? <LoginCard /> : <Navigate to={localPath(parameters.get("next")) ?? home} replace />;
}

/** Shows the login in place of the screens below it. */
export function LoginGate(): ReactNode {
  return useVisitor() === undefined ? <LoginCard /> : <Outlet />;
}

export function LoginCard(): ReactNode {
  const [{ title, allowsRegistration, allowsPasswordReset }, path, login] = [usePortal(), usePaths(), useLoginPath()];
  // These lead back to the same screen as the login does.
  const to = (page: string) => path(page) + login.slice(path("login").length);
  return (
    <AccountCard
      title="Log in"
      description={`Use your account for ${title} to subscribe to APIs and manage your applications.`}
    >
      <LoginForm allowsToken={false} userLabel={allowsPasswordReset ? "User or e-mail address" : undefined} />
      {allowsPasswordReset && (
        <Group justify="space-between">
          {allowsRegistration && (
            <Anchor component={Link} to={to("register")} size="sm">
              Create an account
            </Anchor>
          )}
          <Anchor component={Link} to={to("reset-password")} size="sm">
            Forgot your password?
          </Anchor>
        </Group>
      )}
    </AccountCard>
  );
}

export function AccountCard({
  title,
  description,
  children,
}: {
  title: string;
  description: string;
  children?: ReactNode;
}): ReactNode {
  const isBelowApi = useMatches().some(({ params }) => params.api);
  useTitle(title);
  return (
    <Container>
      <Paper withBorder shadow="xs" p="xl" maw={420} mx="auto" mt="xl">
        <Stack>
          <div>
            <Title order={isBelowApi ? 2 : 1} size="h1">
              {title}
            </Title>
            <Text size="sm" c="dimmed" style={{ overflowWrap: "anywhere" }}>
              {description}
            </Text>
          </div>
          {children}
        </Stack>
      </Paper>
    </Container>
  );
}
