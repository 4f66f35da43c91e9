/** The frame of a screen. */

import { Anchor, Breadcrumbs, Group, Stack, Text, Title } from "@mantine/core";
import { useDocumentTitle } from "@mantine/hooks";
import type { ReactNode } from "react";
import { Link, NavLink } from "react-router";
import { usePortal } from "./context";
import classes from "./shell.module.css";

export function useTitle(title: string): void {
  useDocumentTitle(`${title} · ${usePortal().title}`);
}

export function Container({ children }: { children: ReactNode }): ReactNode {
  return <div className={`${classes.container} ${classes.content}`}>{children}</div>;
}

interface Props {
  title: string;
  description?: ReactNode;
  /** The screens above this one, as label and path. */
  parents?: [string, string][];
  /** Shown beside the title. */
  badges?: ReactNode;
  actions?: ReactNode;
  /** The screens below this one, as label and path. The first is at this screen's own path. */
  tabs?: [string, string][];
  children?: ReactNode;
}

export function Screen({ title, description, parents, badges, actions, tabs, children }: Props): ReactNode {
  useTitle(title);
  return (
    <>
      <div className={classes.heading}>
        <div className={classes.container}>
          <Group justify="space-between" py="lg">
            <Stack gap={4} miw={0} flex="1 1 320px">
              {parents && (
                <nav aria-label="Breadcrumbs">
                  <Breadcrumbs separatorMargin={6}>
                    {parents.map(([label, to]) => (
                      <Anchor key={to} component={Link} to={to} size="sm" style={{ whiteSpace: "normal" }}>
                        {label}
                      </Anchor>
                    ))}
                  </Breadcrumbs>
                </nav>
              )}
              <Group gap="xs">
                <Title order={1}>{title}</Title>
                {badges}
              </Group>
              {description && (
                <Text component="div" c="dimmed" maw={760}>
                  {description}
                </Text>
              )}
            </Stack>
            {actions && <Group gap="xs">{actions}</Group>}
          </Group>
          {tabs && (
            <nav aria-label={title} className={classes.tabs}>
              {tabs.map(([label, to], index) => (
                <NavLink key={to} to={to} end={index === 0}>
                  {label}
                </NavLink>
              ))}
            </nav>
          )}
        </div>
      </div>
      <Container>{children}</Container>
    </>
  );
}
