import { ActionIcon, Group, Text, Title, Tooltip, VisuallyHidden } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { useEditor } from "@/editor/context";
import { formatPath, type Path } from "@/editor/json";
import { describeSelectors, flowName, type Owner } from "./flows";
import { ItemCard } from "./ItemCard";
import classes from "./studio.module.css";
import { buttonId, useSortable } from "./useSortable";

interface Props {
  owner: Owner;
  apiType: string;
  selected: Path | undefined;
  onSelect(path: Path, options?: { replace: boolean }): void;
  onAdd(): void;
}

/** The flows of one plan, or of the API. */
export function FlowList({ owner: { title, path }, apiType, selected = [], onSelect, onAdd }: Props): ReactNode {
  const { isReadOnly } = useEditor();
  const list = useSortable(path, flowName, (index) => onSelect(index < 0 ? [] : [...path, index], { replace: true }));
  return (
    <section aria-label={title}>
      <Group gap="xs" wrap="nowrap" mih={24} mb={2}>
        <Title order={3} fz="xs" c="dimmed" lineClamp={1}>
          {title}
        </Title>
        {list.items.length === 0 && (
          <Text size="xs" c="dimmed" flex="none">
            · no flows
          </Text>
        )}
        {!isReadOnly && (
          <Tooltip label="Add flow">
            <ActionIcon
              id={buttonId(path)}
              variant="subtle"
              size={24}
              ml="auto"
              aria-label={`Add flow to ${title}`}
              onClick={onAdd}
            >
              <IconPlus size={16} />
            </ActionIcon>
          </Tooltip>
        )}
      </Group>
      <div className={classes.flows}>
        {list.items.map((flow, index) => {
          const at = [...path, index];
          return (
            <ItemCard
              key={formatPath(at)}
              list={list}
              index={index}
              path={at}
              name={flowName(flow, index)}
              detail={describeSelectors(flow, apiType)}
              isSelected={formatPath(at) === formatPath(selected)}
              onSelect={() => onSelect(at)}
            />
          );
        })}
      </div>
      <VisuallyHidden role="status">{list.announcement}</VisuallyHidden>
    </section>
  );
}
