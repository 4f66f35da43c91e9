import { Menu } from "@mantine/core";
import { CatalogueService } from "@portal/catalogue_pb";
import { InboxService } from "@portal/inbox_pb";
import { IconBell, IconUserCircle } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { Link, useLocation } from "react-router";
import { notifyError, useRead } from "@/client/calls";
import { logOut } from "@/client/session";
import logo from "@/shell/logo.svg";
import { BASE, useLoginPath, usePaths } from "../paths";
import { usePortal, useVisitor } from "./context";
import classes from "./shell.module.css";

const INBOX_POLL_MS = 30_000;

export function Header(): ReactNode {
  const [{ title, logoUrl, loginRequired }, visitor, path] = [usePortal(), useVisitor(), usePaths()];
  const [{ pathname }, login] = [useLocation(), useLoginPath()];
  const isOpen = !loginRequired || visitor !== undefined;
  const hasPages = useRead(CatalogueService.method.listPages, {}, { enabled: isOpen }).data?.pages.length;
  const area = pathname.slice(path().length).split("/").find(Boolean) ?? "apis";
  const link = (label: string, to: string, ...areas: string[]) => (
    <Link to={to} className={classes.item} aria-current={areas.includes(area) ? "page" : undefined}>
      {label}
    </Link>
  );
  return (
    <header className={classes.header}>
      <div className={`${classes.container} ${classes.bar}`}>
        <Link to={path()} className={classes.brand}>
          <img src={logoUrl || logo} alt="" />
          <span>{title}</span>
        </Link>
        {isOpen && (
          <nav aria-label="Main" className={classes.navigation}>
            {link("APIs", path(), "apis")}
            {Boolean(hasPages) && link("Guides", path("pages"), "pages")}
            {link("Applications", path("applications"), "applications", "subscriptions")}
          </nav>
        )}
        <div className={classes.account}>
          {visitor === undefined ? isOpen && link("Log in", login, "login") : <Account name={visitor} />}
        </div>
      </div>
    </header>
  );
}

function Account({ name }: { name: string }): ReactNode {
  const path = usePaths();
  const { data } = useRead(InboxService.method.listNotifications, {}, { refetchInterval: INBOX_POLL_MS });
  const unread = data?.notifications.filter(({ read }) => !read).length ?? 0;
  return (
    <>
      <Link to={path("inbox")} className={classes.item} aria-label={unread > 0 ? `Inbox, ${unread} unread` : "Inbox"}>
        <IconBell size={20} aria-hidden />
        {unread > 0 && <span className={classes.count}>{unread}</span>}
      </Link>
      <Menu position="bottom-end" withInitialFocusPlaceholder={false}>
        <Menu.Target>
          <button type="button" className={classes.item} aria-label={`Account of ${name}`}>
            <IconUserCircle size={20} aria-hidden />
            <span className={classes.name}>{name}</span>
          </button>
        </Menu.Target>
        <Menu.Dropdown miw={160}>
          <Menu.Label>{name}</Menu.Label>
          <Menu.Item onClick={() => logOut(BASE + path()).catch(notifyError)}>Log out</Menu.Item>
        </Menu.Dropdown>
      </Menu>
    </>
  );
}
