import { Anchor, Button, Divider, PasswordInput, Stack, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { refresh } from "@/client/calls";
import { type Credentials, logIn, loginMethods, session } from "@/client/session";
import { ErrorAlert } from "@/ui/QueryState";

/** Logs in with a password, a token or the OpenID provider. */
export function LoginForm({
  allowsToken = true,
  userLabel = "User",
}: {
  allowsToken?: boolean;
  userLabel?: string;
}): ReactNode {
  const { current } = session.use();
  const [hasToken, setHasToken] = useState(allowsToken && current !== undefined && !current.user);
  const methods = useQuery({ queryKey: ["methods"], queryFn: loginMethods, staleTime: "static" });
  const login = useMutation({ mutationFn: logIn, onSuccess: () => void refresh() });
  const hasPasswords = !methods.data?.passwordsDisabled;
  const next = encodeURIComponent(location.pathname + location.search);
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        login.mutate(Object.fromEntries(new FormData(event.currentTarget)) as Credentials);
      }}
    >
      <Stack>
        {methods.data?.oidc && (
          <>
            <Button component="a" variant="default" href={`/auth/oidc/login?next=${next}`}>
              Continue with single sign-on
            </Button>
            {(hasPasswords || hasToken) && <Divider label="or" />}
          </>
        )}
        {hasToken ? (
          <PasswordInput
            key="token"
            name="token"
            label="Token"
            description="Such as the content of the file admin-token"
            autoComplete="off"
            required
            withAsterisk={false}
          />
        ) : (
          hasPasswords && (
            <>
              {" "}
              <TextInput
                name="user"
                label={userLabel}
                defaultValue={current?.user}
                autoComplete="username"
                required
                withAsterisk={false}
              />
              <PasswordInput
                name="password"
                label="Password"
                autoComplete="current-password"
                required
                withAsterisk={false}
              />
            </>
          )
        )}
        <ErrorAlert error={login.error} />
        {(hasPasswords || hasToken) && (
          <Button type="submit" loading={login.isPending}>
            Log in
          </Button>
        )}
        {allowsToken && (hasPasswords || !hasToken) && (
          <Anchor component="button" type="button" size="sm" onClick={() => setHasToken(!hasToken)}>
            {hasToken ? "Use a password" : "Use a token"}
          </Anchor>
        )}
      </Stack>
    </form>
  );
}
