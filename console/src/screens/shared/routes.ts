import type { RouteObject } from "react-router";

export const sharedRoutes: RouteObject[] = [
  { path: "policy-groups", lazy: () => import("./PolicyGroups") },
  { path: "policy-groups/:id", lazy: () => import("./PolicyGroup") },
  { path: "organization-flows/:id?", lazy: () => import("./OrganizationFlows") },
  { path: "dictionaries", lazy: () => import("./Dictionaries") },
  { path: "dictionaries/:id", lazy: () => import("./Dictionary") },
];
