/** Every URL of the console. Each area lists its own routes, and loads its screens on demand. */

import type { RouteObject } from "react-router";
import { adminRoutes } from "@/screens/admin/routes";
import { analyticsRoutes } from "@/screens/analytics/routes";
import { apiRoutes } from "@/screens/api/routes";
import { applicationRoutes } from "@/screens/applications/routes";
import { clusterRoutes } from "@/screens/cluster/routes";
import { scoreRoutes } from "@/screens/scores/routes";
import { sharedRoutes } from "@/screens/shared/routes";
import { NotFound, RouteError } from "@/shell/ErrorPages";
import { LastEnvironment, Shell } from "@/shell/Shell";
import { Loading } from "@/ui/QueryState";

export const routes: RouteObject[] = [
  { index: true, Component: LastEnvironment },
  {
    path: ":environment",
    Component: Shell,
    HydrateFallback: Loading,
    ErrorBoundary: RouteError,
    children: [
      {
        ErrorBoundary: RouteError,
        children: [
          ...clusterRoutes,
          ...apiRoutes,
          ...applicationRoutes,
          ...analyticsRoutes,
          ...sharedRoutes,
          ...scoreRoutes,
          ...adminRoutes,
          { path: "*", Component: NotFound },
        ],
      },
    ],
  },
];
