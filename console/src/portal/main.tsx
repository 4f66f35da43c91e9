import "@/shell/mantine.css";
import "@mantine/notifications/styles.css";
import "@/shell/global.css";
import "./shell/tables.css";
import { QueryClientProvider } from "@tanstack/react-query";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { createBrowserRouter } from "react-router";
import { RouterProvider } from "react-router/dom";
import { queryClient } from "@/client/calls";
import { BASE, OAUTH2_REDIRECT } from "./paths";
import { routes } from "./routes";

if (location.pathname === OAUTH2_REDIRECT) {
  void import("swagger-ui-dist/oauth2-redirect.js");
} else {
  const router = createBrowserRouter(routes, { basename: `${BASE}/` });
  createRoot(document.getElementById("root") as HTMLElement).render(
    <StrictMode>
      <QueryClientProvider client={queryClient}>
        <RouterProvider router={router} />
      </QueryClientProvider>
    </StrictMode>,
  );
}
