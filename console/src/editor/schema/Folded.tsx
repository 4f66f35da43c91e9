import { Paper, Stack, Text } from "@mantine/core";
import { type ReactNode, useState } from "react";

interface Props {
  label: string;
  /** Shown beside the label. */
  note?: string | false;
  /** Whether it is open until the user chooses. */
  opens: boolean;
  children: ReactNode;
}

/** A group of fields that folds. They exist only while it is open, as schemas may recur. */
export function Folded({ label, note, opens, children }: Props): ReactNode {
  const [isChosen, setIsChosen] = useState<boolean>();
  const isOpen = isChosen ?? opens;
  return (
    <Paper
      component="details"
      aria-label={label}
      withBorder
      px="sm"
      py={8}
      open={isOpen}
      onToggle={(event) => event.target === event.currentTarget && setIsChosen(event.currentTarget.open)}
    >
      <Text component="summary" size="sm" fw={500} style={{ cursor: "pointer" }}>
        {label}
        {note && (
          <Text span size="xs" c="dimmed" ml={8}>
            {note}
          </Text>
        )}
      </Text>
      {isOpen && (
        <Stack gap="sm" py={6}>
          {children}
        </Stack>
      )}
    </Paper>
  );
}
