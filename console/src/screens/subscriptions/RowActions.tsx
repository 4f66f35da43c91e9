import { ActionIcon, Group, Menu, Text } from "@mantine/core";
import { IconDots } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { ActionButton } from "@/ui/ActionButton";

export interface RowAction {
  label: string;
  /** Why it cannot be used. */
  denied?: string;
  isDangerous?: boolean;
  onClick(): unknown;
}

interface Props {
  /** What the actions apply to, for their accessible names. */
  name: string;
  first?: RowAction | false;
  more: (RowAction | false)[];
}

/** The usual action on a row as a button, and the others in a menu. */
export function RowActions({ name, first, more }: Props): ReactNode {
  const items = more.filter((action) => action !== false);
  return (
    <Group gap={4} justify="flex-end" wrap="nowrap">
      {first && (
        <ActionButton
          variant="subtle"
          size="compact-sm"
          color={first.isDangerous ? "red" : undefined}
          aria-label={`${first.label}: ${name}`}
          denied={first.denied}
          onClick={first.onClick}
        >
          {first.label}
        </ActionButton>
      )}
      {items.length > 0 && (
        <Menu position="bottom-end" withInitialFocusPlaceholder={false}>
          <Menu.Target>
            <ActionIcon variant="subtle" color="gray" aria-label={`More actions for ${name}`}>
              <IconDots size={16} />
            </ActionIcon>
          </Menu.Target>
          <Menu.Dropdown>
            {items.map(({ label, denied, isDangerous, onClick }) => (
              <Menu.Item
                key={label}
                disabled={Boolean(denied)}
                c={isDangerous && !denied ? "var(--mantine-color-error)" : undefined}
                onClick={onClick}
              >
                {label}
                {denied && <Text size="xs">{denied}</Text>}
              </Menu.Item>
            ))}
          </Menu.Dropdown>
        </Menu>
      )}
    </Group>
  );
}
