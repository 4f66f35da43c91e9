/** Registration, and the reset of a password. Both send a link, which leads back here with its token as the fragment. */

import { Alert, Anchor, Button, PasswordInput, Stack, Text, TextInput } from "@mantine/core";
import { AccountService } from "@portal/account_pb";
import { useMutation } from "@tanstack/react-query";
import type { FormEvent, ReactNode } from "react";
import { Link, useLocation, useNavigate, useSearchParams } from "react-router";
import { refresh, useEnvironment, useWrite } from "@/client/calls";
import { errorKey } from "@/client/errors";
import { logIn } from "@/client/session";
import { call } from "@/client/transport";
import { ErrorAlert } from "@/ui/QueryState";
import { localPath, usePaths } from "../paths";
import { usePortal } from "../shell/context";
import { NotFound } from "../shell/ErrorPages";
import { AccountCard } from "../shell/Login";

/** The link opens in another tab, which goes on where the visitor was. */
const NEXT_KEY = "tidegate.portal.next";

interface Task {
  title: string;
  /** The texts before and after the link is sent. */
  request: string;
  sent: string;
  action: string;
  send: typeof AccountService.method.register;
  confirm: typeof AccountService.method.confirmRegistration;
}

const REGISTRATION: Task = {
  title: "Create an account",
  request: "We send you a link to confirm your address.",
  sent: "Open the link in it within 24 hours to choose your password.",
  action: "Create account",
  send: AccountService.method.register,
  confirm: AccountService.method.confirmRegistration,
};

const RESET: Task = {
  title: "Reset your password",
  request: "We send you a link, if you have registered in this portal.",
  sent: "If it belongs to an account of this portal, the e-mail has a link that is valid for one hour.",
  action: "Set password",
  send: AccountService.method.requestPasswordReset,
  confirm: AccountService.method.resetPassword,
};

export function Component(): ReactNode {
  const [{ pathname, hash }, portal] = [useLocation(), usePortal()];
  const isRegistration = /\/register\/?$/.test(pathname);
  if (!(isRegistration ? portal.allowsRegistration : portal.allowsPasswordReset)) return <NotFound />;
  const task = isRegistration ? REGISTRATION : RESET;
  return hash.length > 1 ? (
    <ChoosePassword key={hash} task={task} token={hash.slice(1)} />
  ) : (
    <RequestLink key={pathname} task={task} />
  );
}

function entered(event: FormEvent<HTMLFormElement>, name: string): string {
  event.preventDefault();
  return String(new FormData(event.currentTarget).get(name) ?? "");
}

function RequestLink({ task }: { task: Task }): ReactNode {
  const [[parameters], write] = [useSearchParams(), useWrite(task.send, { inlineError: true })];
  const submit = (event: FormEvent<HTMLFormElement>) => {
    write.mutate({ email: entered(event, "email").trim() });
    localStorage.setItem(NEXT_KEY, parameters.get("next") ?? "");
  };
  if (write.isSuccess) {
    return (
      <AccountCard title="Check your e-mail" description={`You have entered ${write.variables.email}. ${task.sent}`}>
        <Anchor component="button" type="button" size="sm" onClick={write.reset}>
          Use another address
        </Anchor>
      </AccountCard>
    );
  }
  return (
    <AccountCard title={task.title} description={task.request}>
      <form onSubmit={submit}>
        <Stack>
          <TextInput
            name="email"
            type="email"
            label="E-mail address"
            autoComplete="email"
            autoFocus
            required
            withAsterisk={false}
          />
          <ErrorAlert error={write.error} />
          <Button type="submit" loading={write.isPending}>
            Send the link
          </Button>
        </Stack>
      </form>
    </AccountCard>
  );
}

function ChoosePassword({ task, token }: { task: Task; token: string }): ReactNode {
  const [environment, navigate, home, { pathname }] = [useEnvironment(), useNavigate(), usePaths()(), useLocation()];
  const write = useMutation({
    mutationFn: async (fields: { password: string; displayName: string }) => {
      const { user, awaitsApproval } = await call(task.confirm, { token, ...fields }, environment);
      if (awaitsApproval) return "awaits approval";
      await logIn({ user, password: fields.password });
      const next = localPath(localStorage.getItem(NEXT_KEY));
      localStorage.removeItem(NEXT_KEY);
      await navigate(next ?? home, { replace: true });
      return refresh();
    },
  });
  if (write.data === "awaits approval")
    return (
      <AccountCard
        title="Your account awaits approval"
        description="An administrator reviews it. You get an e-mail once you can log in."
      />
    );
  const isInvalid = write.error && errorKey(write.error) === "LINK_INVALID";
  return (
    <AccountCard title={task.title} description="Choose a password. You log in with it and your e-mail address.">
      <form
        onSubmit={(event) =>
          write.mutate({ password: entered(event, "password"), displayName: entered(event, "name").trim() })
        }
      >
        <Stack>
          <PasswordInput
            name="password"
            label="New password"
            description="At least 12 characters."
            autoComplete="new-password"
            minLength={12}
            maxLength={1024}
            autoFocus
            required
            withAsterisk={false}
          />
          {task === REGISTRATION && (
            <TextInput name="name" label="Your name" description="Optional." autoComplete="name" />
          )}
          {isInvalid ? (
            <Alert color="red">
              <Text size="sm">
                This link has expired, or has been used.{" "}
                <Anchor component={Link} to={pathname} inherit c="inherit" underline="always">
                  Request a new one
                </Anchor>
                .
              </Text>
            </Alert>
          ) : (
            <ErrorAlert error={write.error} />
          )}
          <Button type="submit" loading={write.isPending}>
            {task.action}
          </Button>
        </Stack>
      </form>
    </AccountCard>
  );
}
