import { Button, Group, Paper, Stack, Text, ThemeIcon, Title } from "@mantine/core";
import { IconApps } from "@tabler/icons-react";
import { type ReactNode, useState } from "react";
import { Link, useNavigate } from "react-router";
import { LoadMore } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { QueryState } from "@/ui/QueryState";
import { Time } from "@/ui/values";
import cards from "../catalogue/catalogue.module.css";
import { usePaths } from "../paths";
import { Screen } from "../shell/Screen";
import { CreateDialog } from "./CreateDialog";
import { useApplications } from "./reading";

export function Component(): ReactNode {
  const [query, path, navigate] = [useApplications(), usePaths(), useNavigate()];
  const [isCreating, setIsCreating] = useState(false);
  const empty = (
    <Paper withBorder p="xl">
      <Empty title="No applications yet" description="Create one for each of your clients, and subscribe it to APIs." />
    </Paper>
  );
  return (
    <Screen
      title="Applications"
      description="Your clients, with their subscriptions, keys and usage."
      actions={<Button onClick={() => setIsCreating(true)}>New application</Button>}
    >
      <Stack>
        <QueryState query={query}>
          {(applications) =>
            applications.length === 0 ? (
              empty
            ) : (
              <ul className={cards.cards} aria-label="Applications">
                {applications.map(({ id, name, description, createdMs }) => (
                  <li key={id} className={cards.card}>
                    <Group gap="sm" wrap="nowrap">
                      <ThemeIcon variant="light" size={42}>
                        <IconApps size={24} aria-hidden />
                      </ThemeIcon>
                      <div>
                        <Title order={2} size="h3">
                          <Link to={path("applications", id)}>{name}</Link>
                        </Title>
                        <Text size="xs" c="dimmed">
                          Created <Time ms={createdMs} />
                        </Text>
                      </div>
                    </Group>
                    {description && (
                      <Text size="sm" c="dimmed" lineClamp={3}>
                        {description}
                      </Text>
                    )}
                  </li>
                ))}
              </ul>
            )
          }
        </QueryState>
        <LoadMore query={query} />
      </Stack>
      {isCreating && (
        <CreateDialog onClose={() => setIsCreating(false)} onCreated={(id) => navigate(path("applications", id))} />
      )}
    </Screen>
  );
}
