import { Alert, AppShell, NavLink, ScrollArea, Text } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { IconPlugConnectedX } from "@tabler/icons-react";
import { Fragment, lazy, type ReactNode, Suspense, useEffect } from "react";
import { Navigate, Outlet, NavLink as RouterLink } from "react-router";
import { useEnvironment } from "@/client/calls";
import { useLiveUpdates } from "@/client/watch";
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
        <ScrollArea p="xs">
          {sections.map(({ title, destinations }) => (
            <Fragment key={title ?? ""}>
              {title && (
                <Text size="xs" c="dimmed" fw={600} px="sm" mt="sm" mb={2}>
                  {title}
                </Text>
              )}
              {destinations.map(({ label, path: to, icon: Icon }) => (
                <NavLink
                  key={to}
                  component={RouterLink}
                  to={path(to)}
                  end={to === ""}
                  label={label}
                  leftSection={<Icon size={18} stroke={1.6} aria-hidden />}
                  onClick={menu.close}
                  py={3}
                  bdrs="md"
                />
              ))}
            </Fragment>
          ))}
        </ScrollArea>
      </AppShell.Navbar>
      <AppShell.Main id="content" tabIndex={-1} style={{ outline: "none" }}>
        {problem && (
          <Alert color="yellow" icon={<IconPlugConnectedX />} title="Disconnected" mb="md">
            {problem} What you see may be out of date. Unsaved changes are kept, and the console keeps trying.
          </Alert>
        )}
        <Outlet key={environment} />
      </AppShell.Main>
      <Suspense>{isPaletteOpen && <Palette sections={sections} onClose={palette.close} />}</Suspense>
    </AppShell>
  );
}
