import { Group, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";

/** Stands in for an empty list. Its children are the next steps. */
export function Empty({
  title,
  description,
  children,
}: {
  title: string;
  description?: ReactNode;
  children?: ReactNode;
}): ReactNode {
  return (
    <Stack align="center" gap={4} py="xl" px="md" ta="center">
      <Text size="sm" fw={600}>
        {title}
      </Text>
      {description && (
        <Text component="div" size="sm" c="dimmed" maw={480}>
          {description}
        </Text>
      )}
      {children && (
        <Group gap="xs" mt="xs">
          {children}
        </Group>
      )}
    </Stack>
  );
}
