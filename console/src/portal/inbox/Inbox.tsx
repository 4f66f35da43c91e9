import { ActionIcon, Anchor, Badge, Button, Group, Paper, Stack, Text, Title } from "@mantine/core";
import { InboxService, type Notification } from "@portal/inbox_pb";
import { IconCheck, IconTrash } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { useRead, useWrite } from "@/client/calls";
import { Empty } from "@/ui/Empty";
import { QueryState } from "@/ui/QueryState";
import { Time } from "@/ui/values";
import { pathIn } from "../paths";
import { Screen } from "../shell/Screen";

/** Notifications are delivered a moment after their event. */
const POLL = { staleTime: 0, refetchInterval: 5_000 };
const { listNotifications, markRead, deleteNotifications } = InboxService.method;

export function Component(): ReactNode {
  const [query, read] = [useRead(listNotifications, {}, POLL), useWrite(markRead)];
  const unread = query.data?.notifications.filter(({ read }) => !read).map(({ id }) => id) ?? [];
  return (
    <Screen
      title="Inbox"
      description="News about your subscriptions and keys, and messages from the owners of APIs."
      actions={
        unread.length > 0 && (
          <Button variant="default" loading={read.isPending} onClick={() => read.mutate({ ids: unread })}>
            Mark all as read
          </Button>
        )
      }
    >
      <QueryState query={query}>
        {({ notifications }) =>
          notifications.length === 0 ? (
            <Paper withBorder p="xl">
              <Empty title="Your inbox is empty" />
            </Paper>
          ) : (
            <Stack component="ul" aria-label="Notifications" gap="xs" maw={860} p={0} m={0}>
              {notifications.map((notification) => (
                <Entry key={notification.id} notification={notification} />
              ))}
            </Stack>
          )
        }
      </QueryState>
    </Screen>
  );
}

/** The members of an API are told of subscriptions that only the console shows them. */
function targetOf({ environment, event, apiId, applicationId, subscriptionId }: Notification): string | undefined {
  if (applicationId && subscriptionId) return pathIn(environment, "subscriptions", subscriptionId);
  return event === "MESSAGE" && apiId ? pathIn(environment, "apis", apiId) : undefined;
}

function Entry({ notification }: { notification: Notification }): ReactNode {
  const { id, title, text, createdMs, read: isRead } = notification;
  const [read, remove, to] = [useWrite(markRead), useWrite(deleteNotifications), targetOf(notification)];
  const markAsRead = () => isRead || read.mutate({ ids: [id] });
  return (
    <Paper component="li" withBorder p="md">
      <Group wrap="nowrap" align="flex-start" gap={4}>
        <Stack gap={4} flex={1} miw={0}>
          <Group gap="xs">
            <Title order={2} size="h3" fw={isRead ? 400 : 600} miw={0}>
              {to ? (
                <Anchor component={Link} to={to} inherit onClick={markAsRead}>
                  {title}
                </Anchor>
              ) : (
                title
              )}
            </Title>
            {!isRead && <Badge>New</Badge>}
          </Group>
          <Text size="sm" style={{ whiteSpace: "pre-wrap" }}>
            {text}
          </Text>
          <Text size="xs" c="dimmed">
            <Time ms={createdMs} />
          </Text>
        </Stack>
        {!isRead && (
          <ActionIcon variant="subtle" color="gray" aria-label={`Mark as read: ${title}`} onClick={markAsRead}>
            <IconCheck size={16} />
          </ActionIcon>
        )}
        <ActionIcon
          variant="subtle"
          color="gray"
          aria-label={`Delete: ${title}`}
          onClick={() => remove.mutate({ ids: [id] })}
        >
          <IconTrash size={16} />
        </ActionIcon>
      </Group>
    </Paper>
  );
}
