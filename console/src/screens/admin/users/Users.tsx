import { UserService } from "@admin/user_pb";
import type { ReactNode } from "react";
import { usePages } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { usePaths } from "@/ui/paths";
import { NONE, Time } from "@/ui/values";
import { ListPage } from "../ListPage";
import { loginMethod, UserStatus } from "./account";
import { NewUserDialog } from "./UserDialogs";

export function Component(): ReactNode {
  const [query, path] = [usePages(UserService.method.listUsers, { pageSize: 500 }, (page) => page.users), usePaths()];
  return (
    <ListPage
      title="Users"
      description="Accounts of people and programs. Their rights come from memberships."
      noun="user"
      query={query}
      rowKey={({ name }) => name}
      searched={({ name, displayName, email }) => [name, displayName, email]}
      columns={[
        { title: "Name", cell: ({ name }) => name, to: ({ name }) => path("users", name) },
        { title: "Display name", cell: ({ displayName }) => displayName || NONE },
        { title: "E-mail", cell: ({ email }) => email || NONE },
        { title: "State", cell: (user) => <UserStatus user={user} /> },
        { title: "Login", cell: loginMethod },
        { title: "Last login", cell: ({ lastLoginMs }) => <Time ms={lastLoginMs} /> },
      ]}
      denied={useRights("organization").denied("USER", "C")}
      dialog={(onClose) => <NewUserDialog onClose={onClose} />}
    />
  );
}
