import type { RouteObject } from "react-router";

export const analyticsRoutes: RouteObject[] = [
  { path: "analytics", lazy: () => import("./Platform") },
  { path: "logs", lazy: () => import("../logs/Logs") },
  { path: "dashboards", lazy: () => import("../dashboards/Dashboards") },
  { path: "dashboards/:id", lazy: () => import("../dashboards/DashboardPage") },
  { path: "dashboards/:id/edit", lazy: () => import("../dashboards/DashboardEditor") },
  { path: "alerts", lazy: () => import("../alerts/Alerts") },
  { path: "alerts/:id", lazy: () => import("../alerts/AlertPage") },
];
