import { Alert, AppShell, Box, NavLink } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { IconPlugConnectedX } from "@tabler/icons-react";
import { lazy, type ReactNode, Suspense, useEffect } from "react";
import { Link, Navigate, Outlet, useLocation } from "react-router";
import { useEnvironment } from "@/client/calls";
import { useLiveUpdates } from "@/client/watch";
import { LinkTabs } from "@/ui/LinkTabs";
import { usePaths } from "@/ui/paths";
import { Header } from "./Header";
import { useNavigation } from "./navigation";
import { useShortcuts } from "./shortcuts";

const Palette = lazy(() => import("./Palette"));
const ENVIRONMENT_KEY = "tidegate.environment";

/** Opens the environment that this browser has used last. */
export function LastEnvironment(): ReactNode {
  return <Navigate replace to={encodeURIComponent(localStorage.getItem(ENVIRONMENT_KEY) ?? "DEFAULT")} />;
}

/** The frame around every screen. */
export function Shell(): ReactNode {
  const [environment, path, sections] = [useEnvironment(), usePaths(), useNavigation()];
  const problem = useLiveUpdates(environment);
  const area = useLocation().pathname.split("/")[2] ?? "";
  const current = sections.find(({ destinations }) =>
    destinations.some((one) => one.path === area || one.also?.includes(area)),
  );
  const [isMenuOpen, menu] = useDisclosure();
  const [isPaletteOpen, palette] = useDisclosure();
  useShortcuts(sections, palette.open);
  useEffect(() => localStorage.setItem(ENVIRONMENT_KEY, environment), [environment]);
  return (
    <AppShell
      header={{ height: 52 }}
      navbar={{ width: 196, breakpoint: "sm", collapsed: { mobile: !isMenuOpen } }}
      padding="lg"
    >
      <a href="#content" className="skip-link">
        Skip to the content
      </a>
      <AppShell.Header>
        <Header isMenuOpen={isMenuOpen} onToggleMenu={menu.toggle} onOpenPalette={palette.open} />
      </AppShell.Header>
      <AppShell.Navbar aria-label="Main">
        <Box p="xs" style={{ overflowY: "auto" }}>
          {sections.map((one) => (
            <NavLink
              key={one.title}
              component={Link}
              to={path(one.destinations[0]?.path ?? "")}
              aria-current={one === current ? "page" : undefined}
              label={one.title}
              leftSection={<one.icon size={18} stroke={1.6} aria-hidden />}
              onClick={menu.close}
              py={7}
              bdrs="md"
            />
          ))}
        </Box>
      </AppShell.Navbar>
      <AppShell.Main id="content" tabIndex={-1} style={{ outline: "none" }}>
        {problem && (
          <Alert color="yellow" icon={<IconPlugConnectedX />} title="Disconnected" mb="md">
            {problem} What you see may be out of date. Unsaved changes are kept, and the console keeps trying.
          </Alert>
        )}
        {current && current.destinations.length > 1 && (
          <Box maw={1440} mx="auto" mt={-8} mb="md">
            <LinkTabs
              label={current.title}
              tabs={current.destinations.map((one) => ({ label: one.label, to: path(one.path) }))}
            />
          </Box>
        )}
        <Outlet key={environment} />
      </AppShell.Main>
      <Suspense>{isPaletteOpen && <Palette sections={sections} onClose={palette.close} />}</Suspense>
    </AppShell>
  );
}
