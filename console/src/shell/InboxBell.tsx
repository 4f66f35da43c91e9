import { Badge, Button, Group, Popover, ScrollArea, Text } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { InboxService } from "@portal/inbox_pb";
import { IconBell } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { useRead, useWrite } from "@/client/calls";
import { Empty } from "@/ui/Empty";
import { QueryState } from "@/ui/QueryState";
import { InboxEntry } from "./InboxEntry";

/** An inbox has no events in the watch stream. */
const POLL = { refetchInterval: 30_000 };

/** The number of unread notifications, and on a click their list. */
export default function InboxBell(): ReactNode {
  const query = useRead(InboxService.method.listNotifications, {}, POLL);
  const [isOpen, { toggle, close }] = useDisclosure(false, { onOpen: () => void query.refetch() });
  const markRead = useWrite(InboxService.method.markRead);
  const remove = useWrite(InboxService.method.deleteNotifications);
  const all = query.data?.notifications ?? [];
  const unread = all.filter(({ read }) => !read);
  // By ID, so that one which has just arrived is not affected.
  const idsOf = (some: typeof all) => ({ ids: some.map(({ id }) => id) });
  return (
    <Popover opened={isOpen} onDismiss={close} position="bottom-end" shadow="md" trapFocus returnFocus>
      <Popover.Target>
        <Button
          variant="subtle"
          color="gray"
          px="xs"
          flex="none"
          aria-label={`Notifications, ${unread.length} unread`}
          onClick={toggle}
        >
          <IconBell size={18} aria-hidden />
          {unread.length > 0 && (
            <Badge variant="filled" size="sm" px={6} ml={4}>
              {unread.length}
            </Badge>
          )}
        </Button>
      </Popover.Target>
      <Popover.Dropdown p={0} w="min(420px, 96vw)">
        <Group px="sm" py="xs" gap={4}>
          <Text fw={600} size="sm" mr="auto">
            Notifications
          </Text>
          <Button
            variant="subtle"
            size="compact-sm"
            disabled={unread.length === 0}
            onClick={() => markRead.mutate(idsOf(unread))}
          >
            Mark all as read
          </Button>
          <Button
            variant="subtle"
            size="compact-sm"
            disabled={all.length === 0}
            onClick={() => remove.mutate(idsOf(all))}
          >
            Delete all
          </Button>
        </Group>
        <ScrollArea.Autosize mah="70vh" scrollbars="y">
          <QueryState query={query}>
            {({ notifications }) =>
              notifications.length === 0 ? (
                <Empty
                  title="No notifications"
                  description="News of your subscriptions, keys and reviews appears here."
                />
              ) : (
                notifications.map((one) => (
                  <InboxEntry
                    key={one.id}
                    notification={one}
                    onOpen={() => {
                      close();
                      if (!one.read) markRead.mutate(idsOf([one]));
                    }}
                    onDelete={() => remove.mutate(idsOf([one]))}
                  />
                ))
              )
            }
          </QueryState>
        </ScrollArea.Autosize>
      </Popover.Dropdown>
    </Popover>
  );
}
