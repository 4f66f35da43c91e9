import { ActionIcon, Group, Menu, Text, UnstyledButton } from "@mantine/core";
import {
  IconArrowDown,
  IconArrowUp,
  IconCircleCheck,
  IconCircleMinus,
  IconCopy,
  IconDotsVertical,
  IconTrash,
} from "@tabler/icons-react";
import type { ReactNode } from "react";
import { useEditor } from "@/editor/context";
import type { Path } from "@/editor/json";
import { violationsIn } from "@/editor/schema/inputs";
import { Status } from "@/ui/values";
import { isEnabled } from "./flows";
import classes from "./studio.module.css";
import type { Sortable } from "./useSortable";

interface Props {
  list: Sortable;
  index: number;
  path: Path;
  name: string;
  detail: string;
  icon?: ReactNode;
  isSelected: boolean;
  onSelect(): void;
}

/** A flow or a step: it can be opened, dragged, and changed through its menu. */
export function ItemCard({ list, index, path, name, detail, icon, isSelected, onSelect }: Props): ReactNode {
  const { violations, warnings = [], isReadOnly } = useEditor();
  const problems = violationsIn(violations, path).length;
  const hasWarning = violationsIn(warnings, path).length > 0;
  const enabled = isEnabled(list.items[index]);
  const actions = [
    ["Move earlier", IconArrowUp, () => list.move(index, index - 1), index === 0],
    ["Move later", IconArrowDown, () => list.move(index, index + 1), index === list.items.length - 1],
    [enabled ? "Disable" : "Enable", enabled ? IconCircleMinus : IconCircleCheck, () => list.toggle(index), false],
    ["Duplicate", IconCopy, () => list.duplicate(index), false],
    ["Remove", IconTrash, () => list.remove(index), false],
  ] as const;
  return (
    <div
      {...list.itemProps(index)}
      className={classes.card}
      data-selected={isSelected || undefined}
      data-off={!enabled || undefined}
      data-invalid={problems > 0 || undefined}
    >
      <UnstyledButton
        {...list.buttonProps(index)}
        className={classes.open}
        aria-current={isSelected || undefined}
        onClick={onSelect}
      >
        {icon}
        <div style={{ minWidth: 0 }}>
          <Text size="sm" fw={500} lh={1.3} truncate title={name}>
            {name}
          </Text>
          <Text size="xs" c="dimmed" lineClamp={2} title={detail} style={{ overflowWrap: "anywhere" }}>
            {detail}
          </Text>
          {(!enabled || problems > 0 || hasWarning) && (
            <Group gap={4} mt={2}>
              {!enabled && <Status tone="off">Disabled</Status>}
              {hasWarning && <Status tone="warning">Warning</Status>}
              {problems > 0 && <Status tone="error">{problems === 1 ? "1 problem" : `${problems} problems`}</Status>}
            </Group>
          )}
        </div>
      </UnstyledButton>
      {!isReadOnly && (
        <Menu position="bottom-end" withInitialFocusPlaceholder={false}>
          <Menu.Target>
            <ActionIcon variant="subtle" color="gray" size={24} mr={4} aria-label={`Actions for ${name}`}>
              <IconDotsVertical size={16} />
            </ActionIcon>
          </Menu.Target>
          <Menu.Dropdown>
            {actions.map(([label, Icon, run, isDisabled]) => (
              <Menu.Item key={label} leftSection={<Icon size={15} aria-hidden />} disabled={isDisabled} onClick={run}>
                {label}
              </Menu.Item>
            ))}
          </Menu.Dropdown>
        </Menu>
      )}
    </div>
  );
}
