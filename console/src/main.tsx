import "./shell/mantine.css";
import "@mantine/notifications/styles.css";
import "./shell/global.css";
import { MantineProvider } from "@mantine/core";
import { ModalsProvider } from "@mantine/modals";
import { Notifications } from "@mantine/notifications";
import { QueryClientProvider } from "@tanstack/react-query";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { createBrowserRouter } from "react-router";
import { RouterProvider } from "react-router/dom";
import { queryClient } from "@/client/calls";
import { routes } from "@/routes";
import { SessionGate } from "@/session/SessionGate";
import { cssVariables, theme } from "@/shell/theme";

// The navigation marks the current page by its exact path.
if (/^\/console\/.+\/$/.test(location.pathname))
  history.replaceState(history.state, "", location.pathname.slice(0, -1) + location.search);
const router = createBrowserRouter(routes, { basename: "/console" });

createRoot(document.getElementById("root") as HTMLElement).render(
  <StrictMode>
    <MantineProvider
      deduplicateCssVariables={false}
      theme={theme}
      cssVariablesResolver={cssVariables}
      defaultColorScheme="auto"
    >
      <QueryClientProvider client={queryClient}>
        <ModalsProvider>
          <Notifications position="bottom-left" limit={3} />
          <SessionGate>
            <RouterProvider router={router} />
          </SessionGate>
        </ModalsProvider>
      </QueryClientProvider>
    </MantineProvider>
  </StrictMode>,
);
