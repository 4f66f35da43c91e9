import { EnvironmentService } from "@admin/environment_pb";
import {
  Anchor,
  Burger,
  Button,
  Group,
  Kbd,
  type MantineColorScheme,
  Menu,
  NativeSelect,
  useMantineColorScheme,
} from "@mantine/core";
import { IconCheck, IconChevronDown, IconSearch, IconUserCircle } from "@tabler/icons-react";
import { lazy, type ReactNode, Suspense } from "react";
import { Link, useLocation, useNavigate } from "react-router";
import { notifyError, useEnvironment, useRead } from "@/client/calls";
import { callerName, logOut, session } from "@/client/session";
import { usePaths } from "@/ui/paths";
import logo from "./logo.svg";
import { showShortcuts } from "./shortcuts";

const InboxBell = lazy(() => import("./InboxBell"));

export const THEMES: [MantineColorScheme, string][] = [
  ["light", "Light"],
  ["dark", "Dark"],
  ["auto", "System"],
];

interface Props {
  isMenuOpen: boolean;
  onToggleMenu(): void;
  onOpenPalette(): void;
}

export function Header({ isMenuOpen, onToggleMenu, onOpenPalette }: Props): ReactNode {
  const [user, path] = [session.use().current?.user, usePaths()];
  return (
    <Group h="100%" px="md" gap="sm" wrap="nowrap">
      <Burger opened={isMenuOpen} onClick={onToggleMenu} hiddenFrom="sm" size="sm" aria-label="Navigation" />
      <Anchor component={Link} to={path("")} c="inherit" fw={650} underline="never" w={176} visibleFrom="sm">
        <Group gap="xs">
          <img src={logo} alt="" width={26} height={26} />
          Tidegate
        </Group>
      </Anchor>
      <EnvironmentSwitcher />
      <Button
        variant="default"
        ml="auto"
        w={260}
        fw={400}
        c="dimmed"
        justify="space-between"
        visibleFrom="xs"
        leftSection={<IconSearch size={16} aria-hidden />}
        rightSection={<Kbd size="xs">Ctrl K</Kbd>}
        onClick={onOpenPalette}
        styles={{ label: { flex: 1 } }}
      >
        Search or go to
      </Button>
      <Suspense>{user && <InboxBell />}</Suspense>
      <AccountMenu />
    </Group>
  );
}

function EnvironmentSwitcher(): ReactNode {
  const [environment, navigate] = [useEnvironment(), useNavigate()];
  const { data } = useRead(EnvironmentService.method.listEnvironments, {});
  // The same area, without the resource: IDs differ between environments.
  const area = useLocation().pathname.split("/")[2] ?? "";
  const ids = new Set([...(data?.environments.map(({ id }) => id) ?? []), environment]);
  return (
    <NativeSelect
      aria-label="Environment"
      miw={150}
      data={[...ids]}
      value={environment}
      onChange={(event) => navigate(`/${event.currentTarget.value}/${area}`)}
    />
  );
}

function AccountMenu(): ReactNode {
  const { colorScheme, setColorScheme } = useMantineColorScheme();
  const [user, path] = [session.use().current?.user, usePaths()];
  return (
    <Menu position="bottom-end" width={200} withInitialFocusPlaceholder={false}>
      <Menu.Target>
        <Button
          variant="subtle"
          color="gray"
          maw={200}
          aria-label={`Account of ${callerName()}`}
          leftSection={<IconUserCircle size={18} aria-hidden />}
          rightSection={<IconChevronDown size={14} aria-hidden />}
        >
          {callerName()}
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        {user && (
          <Menu.Item component={Link} to={path("users", user)}>
            My account
          </Menu.Item>
        )}
        <Menu.Item component="a" href="/docs/" target="_blank">
          Manual
        </Menu.Item>
        <Menu.Item onClick={showShortcuts}>Keyboard shortcuts</Menu.Item>
        <Menu.Label>Theme</Menu.Label>
        {THEMES.map(([scheme, label]) => (
          <Menu.Item
            key={scheme}
            onClick={() => setColorScheme(scheme)}
            rightSection={scheme === colorScheme && <IconCheck size={14} aria-label="selected" />}
          >
            {label}
          </Menu.Item>
        ))}
        <Menu.Divider />
        <Menu.Item onClick={() => logOut().catch(notifyError)}>Log out</Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}
