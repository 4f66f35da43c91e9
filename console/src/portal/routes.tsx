/** Every URL of the portal. Only the catalogue is in the first load. */

import type { RouteObject } from "react-router";
import { Catalogue } from "./catalogue/Catalogue";
import { NotFound, RouteError } from "./shell/ErrorPages";
import { Login, LoginGate } from "./shell/Login";
import { Root, WITHOUT_LOGIN } from "./shell/Root";

const screens = (): RouteObject[] => [
  { index: true, Component: Catalogue },
  { path: "login", Component: Login },
  ...["register", "reset-password"].map((path) => ({
    path,
    handle: WITHOUT_LOGIN,
    lazy: () => import("./account/AccountPage"),
  })),
  { path: "pages/:page?", lazy: () => import("./pages/PortalPages") },
  {
    path: "apis/:api",
    lazy: () => import("./api/ApiLayout"),
    children: [
      { index: true, lazy: () => import("./api/Overview") },
      { path: "pages/:page?", lazy: () => import("./api/ApiPages") },
      { path: "plans", lazy: () => import("./api/Plans") },
      { Component: LoginGate, children: [{ path: "subscribe", lazy: () => import("./api/Subscribe") }] },
    ],
  },
  {
    Component: LoginGate,
    children: [
      { path: "applications", lazy: () => import("./applications/Applications") },
      {
        path: "applications/:application",
        lazy: () => import("./applications/ApplicationLayout"),
        children: [
          { index: true, lazy: () => import("./applications/Subscriptions") },
          { path: "usage", lazy: () => import("./applications/Usage") },
          { path: "logs", lazy: () => import("./applications/Logs") },
          { path: "settings", lazy: () => import("./applications/Settings") },
        ],
      },
      { path: "subscriptions/:subscription", lazy: () => import("./subscriptions/Subscription") },
      { path: "inbox", lazy: () => import("./inbox/Inbox") },
    ],
  },
  { path: "*", Component: NotFound },
];

export const routes: RouteObject[] = ["/", "/environments/:environment"].map((path) => ({
  path,
  Component: Root,
  HydrateFallback: () => null,
  children: [{ ErrorBoundary: RouteError, children: screens() }],
}));
