import { MemberKind } from "@admin/member_pb";
import { type User, UserService } from "@admin/user_pb";
import { type ReactNode, useState } from "react";
import { useNavigate, useParams } from "react-router";
import { useRead, useWrite } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { session } from "@/client/session";
import { Memberships } from "@/screens/members/Memberships";
import { ActionButton } from "@/ui/ActionButton";
import { confirm } from "@/ui/dialogs";
import { Page, Section } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import { Details, Time } from "@/ui/values";
import { TokenDialog } from "../tokens/TokenDialog";
import { TokenTable } from "../tokens/TokenTable";
import { loginMethod, UserStatus } from "./account";
import { OffboardDialog } from "./OffboardDialog";
import { PasswordDialog, ProfileDialog } from "./UserDialogs";

export function Component(): ReactNode {
  const query = useRead(UserService.method.getUser, { user: useParams().name });
  return <QueryState query={query}>{(user) => <Account key={user.name} user={user} />}</QueryState>;
}

function Account({ user }: { user: User }): ReactNode {
  const [{ name }, rights, path] = [user, useRights("organization"), usePaths()];
  const [dialog, setDialog] = useState<"profile" | "password" | "token">();
  const close = () => setDialog(undefined);
  const isOwn = session.use().current?.user === name;
  const passwordDenied = isOwn ? !user.hasPassword && "Your account has no password" : rights.denied("USER", "U");
  return (
    <Page
      title={name}
      parents={rights.may("USER", "R") ? [["Users", path("users")]] : undefined}
      badges={<UserStatus user={user} />}
      actions={!isOwn && <AccountActions user={user} />}
    >
      <Section
        title="Account"
        actions={
          <>
            <ActionButton variant="default" denied={passwordDenied} onClick={() => setDialog("password")}>
              {isOwn ? "Change password" : "Set password"}
            </ActionButton>
            <ActionButton variant="default" denied={rights.denied("USER", "U")} onClick={() => setDialog("profile")}>
              Edit
            </ActionButton>
          </>
        }
      >
        <Details
          items={[
            ["Display name", user.displayName],
            ["E-mail", user.email],
            [
              "Login",
              user.registeredIn
                ? `${loginMethod(user)}; registered in the portal of ${user.registeredIn}`
                : loginMethod(user),
            ],
            ["Last login", <Time key="login" ms={user.lastLoginMs} />],
          ]}
        />
      </Section>
      <Memberships kind={MemberKind.USER} name={name} />
      {(isOwn || rights.may("USER_TOKEN", "R")) && (
        <Section
          title="Tokens and sessions"
          actions={
            <ActionButton
              variant="default"
              denied={!isOwn && rights.denied("USER_TOKEN", "C")}
              onClick={() => setDialog("token")}
            >
              New token
            </ActionButton>
          }
        >
          <TokenTable filter={(token) => token.user === name} isOfOneUser />
        </Section>
      )}
      {dialog === "profile" && <ProfileDialog user={user} onClose={close} />}
      {dialog === "password" && <PasswordDialog user={user} isOwn={isOwn} onClose={close} />}
      {dialog === "token" && <TokenDialog user={name} onClose={close} />}
    </Page>
  );
}

function AccountActions({ user: { name, disabled, awaitsApproval } }: { user: User }): ReactNode {
  const [rights, path, navigate] = [useRights("organization"), usePaths(), useNavigate()];
  const update = useWrite(UserService.method.updateUser, {
    success: (user) => `${name} ${user.disabled ? "disabled" : "enabled"}`,
  });
  const remove = useWrite(UserService.method.deleteUser, {
    success: `${name} deleted`,
    onSuccess: () => navigate(path("users"), { replace: true }),
  });
  const [isOffboarding, setOffboarding] = useState(false);
  const enable = awaitsApproval ? "Approve" : "Enable";
  const toggle = () => update.mutate({ user: name, disabled: !disabled });
  const askToDisable = () =>
    confirm({
      title: `Disable ${name}?`,
      message: "They cannot log in, and their tokens are rejected, until you enable them again.",
      action: "Disable",
      onConfirm: toggle,
    });
  const askToDelete = () =>
    confirm({
      title: `Delete ${name}?`,
      message: "Their tokens and memberships are deleted too.",
      action: "Delete",
      typed: name,
      onConfirm: () => remove.mutate({ user: name }),
    });
  return (
    <>
      <ActionButton
        variant={awaitsApproval ? "filled" : "default"}
        denied={rights.denied("USER", "U")}
        loading={update.isPending}
        onClick={disabled ? toggle : askToDisable}
      >
        {disabled ? enable : "Disable"}
      </ActionButton>
      <ActionButton
        variant="default"
        denied={!rights.isAdmin && "Needs an administrator of the organisation"}
        onClick={() => setOffboarding(true)}
      >
        Off-board
      </ActionButton>
      {isOffboarding && <OffboardDialog user={name} onClose={() => setOffboarding(false)} />}
      <ActionButton
        variant="default"
        denied={rights.denied("USER", "D")}
        loading={remove.isPending}
        onClick={askToDelete}
      >
        Delete
      </ActionButton>
    </>
  );
}
