import { MemberKind, MemberService } from "@admin/member_pb";
import { type User, UserService } from "@admin/user_pb";
import { Checkbox, NativeSelect, Text, TextInput } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useNavigate } from "react-router";
import { useWrite } from "@/client/calls";
import { useGrantableRoles } from "@/screens/members/resources";
import { useTarget } from "@/screens/members/target";
import { FormDialog } from "@/ui/dialogs";
import { usePaths } from "@/ui/paths";
import { entered } from "../forms";

const NEW_PASSWORD = { type: "password", autoComplete: "new-password", minLength: 12, maxLength: 1024 };

const profile = (values: FormData) => ({
  displayName: entered(values, "displayName").trim(),
  email: entered(values, "email"),
});

function ProfileInputs({ user }: { user?: User }): ReactNode {
  return (
    <>
      <TextInput data-autofocus name="displayName" label="Display name" defaultValue={user?.displayName} />
      <TextInput name="email" type="email" label="E-mail" autoComplete="off" defaultValue={user?.email} />
    </>
  );
}

export function NewUserDialog({ onClose }: { onClose(): void }): ReactNode {
  const [navigate, path] = [useNavigate(), usePaths()];
  const [{ target, scope }, create] = [
    useTarget("environment"),
    useWrite(UserService.method.createUser, { success: "User created", inlineError: true }),
  ];
  const [roles, grant] = [useGrantableRoles(scope), useWrite(MemberService.method.putMember)];
  const [role, setRole] = useState("USER");
  const write = { isPending: create.isPending || grant.isPending, error: create.error };
  const submit = (values: FormData) => {
    const onSuccess = ({ name }: User) => {
      // The user exists even if the role is rejected, and their page can grant one.
      const open = () => navigate(path("users", name));
      if (role) grant.mutate({ target, member: { kind: MemberKind.USER, name }, roles: [role] }, { onSettled: open });
      else void open();
    };
    create.mutate(
      { name: entered(values, "name").trim(), password: entered(values, "password"), ...profile(values) },
      { onSuccess },
    );
  };
  return (
    <FormDialog title="New user" action="Create" write={write} onSubmit={submit} onClose={onClose}>
      <TextInput
        data-autofocus
        required
        name="name"
        label="Name"
        description="For logging in. It cannot change."
        autoComplete="off"
      />
      <ProfileInputs />
      <TextInput
        {...NEW_PASSWORD}
        name="password"
        label="Password"
        description="At least 12 characters. Leave it empty for a program that uses only tokens."
      />
      <NativeSelect
        label={`Role in the environment ${target.environment}`}
        description="USER can create applications and subscribe in the portal."
        data={[...new Set([...roles, "USER"]), { value: "", label: "None" }]}
        value={role}
        onChange={(event) => setRole(event.currentTarget.value)}
      />
    </FormDialog>
  );
}

interface Props {
  user: User;
  onClose(): void;
}

export function ProfileDialog({ user, onClose }: Props): ReactNode {
  const write = useWrite(UserService.method.updateUser, { success: "Saved", inlineError: true, onSuccess: onClose });
  return (
    <FormDialog
      title={`Edit ${user.name}`}
      action="Save"
      write={write}
      onSubmit={(values) => write.mutate({ user: user.name, ...profile(values) })}
      onClose={onClose}
    >
      <ProfileInputs user={user} />
    </FormDialog>
  );
}

export function PasswordDialog({ user, isOwn, onClose }: Props & { isOwn: boolean }): ReactNode {
  const write = useWrite(UserService.method.setPassword, {
    success: "Password set",
    inlineError: true,
    onSuccess: onClose,
  });
  const [differs, setDiffers] = useState(false);
  const submit = (values: FormData) => {
    const password = entered(values, "password");
    const isRepeated = password === entered(values, "repeated");
    setDiffers(!isRepeated);
    if (isRepeated)
      write.mutate({
        user: user.name,
        password,
        currentPassword: entered(values, "current"),
        keepTokens: !values.has("revoke"),
      });
  };
  return (
    <FormDialog
      title={isOwn ? "Change your password" : `Set the password of ${user.name}`}
      action="Save"
      write={write}
      onSubmit={submit}
      onClose={onClose}
    >
      <Text size="sm">{isOwn ? "This ends your other sessions. Tokens stay valid." : "This ends their sessions."}</Text>
      {!isOwn && <Checkbox name="revoke" defaultChecked label="Revoke their tokens too" />}
      {isOwn && (
        <TextInput
          data-autofocus
          required
          type="password"
          name="current"
          label="Current password"
          autoComplete="current-password"
        />
      )}
      <TextInput
        {...NEW_PASSWORD}
        data-autofocus
        required
        name="password"
        label="New password"
        description="At least 12 characters."
      />
      <TextInput
        {...NEW_PASSWORD}
        required
        name="repeated"
        label="Repeat it"
        error={differs && "The passwords differ"}
      />
    </FormDialog>
  );
}
