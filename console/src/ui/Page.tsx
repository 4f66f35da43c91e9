import { Anchor, Breadcrumbs, Group, Paper, Stack, Text, Title } from "@mantine/core";
import { useDocumentTitle } from "@mantine/hooks";
import type { ReactNode } from "react";
import { Link } from "react-router";

interface PageProps {
  title: string;
  description?: ReactNode;
  /** The pages above this one, as label and path. */
  parents?: [string, string][];
  /** Shown beside the title. */
  badges?: ReactNode;
  actions?: ReactNode;
  children?: ReactNode;
}

/** A screen with its heading. */
export function Page({ title, description, parents, badges, actions, children }: PageProps): ReactNode {
  useDocumentTitle(`${title} · Tidegate`);
  return (
    <Stack maw={1440} mx="auto">
      <Group justify="space-between" align="flex-end">
        <Stack gap={2} miw={0} flex="1 1 320px">
          {parents && (
            <nav aria-label="Breadcrumbs">
              <Breadcrumbs separatorMargin={6}>
                {parents.map(([label, to]) => (
                  <Anchor key={to} component={Link} to={to} size="sm">
                    {label}
                  </Anchor>
                ))}
              </Breadcrumbs>
            </nav>
          )}
          <Group gap="xs">
            <Title order={1} style={{ overflowWrap: "anywhere" }}>
              {title}
            </Title>
            {badges}
          </Group>
          {description && (
            <Text component="div" size="sm" c="dimmed">
              {description}
            </Text>
          )}
        </Stack>
        <Group gap="xs">{actions}</Group>
      </Group>
      {children}
    </Stack>
  );
}

/** A titled card on a page. */
export function Section({ title, description, actions, children }: Omit<PageProps, "parents" | "badges">): ReactNode {
  return (
    <Paper component="section" aria-label={title} withBorder p="md" miw={0}>
      <Stack gap="sm">
        <Group justify="space-between" align="flex-start" wrap="nowrap">
          <div>
            <Title order={2}>{title}</Title>
            {description && (
              <Text component="div" size="sm" c="dimmed">
                {description}
              </Text>
            )}
          </div>
          <Group gap="xs" wrap="nowrap" flex="none">
            {actions}
          </Group>
        </Group>
        {children}
      </Stack>
    </Paper>
  );
}
