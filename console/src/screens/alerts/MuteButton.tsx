import { AlertService, type AlertStatus } from "@admin/alert_pb";
import { Button, Menu } from "@mantine/core";
import type { ReactNode } from "react";
import { useWrite } from "@/client/calls";
import { ActionButton } from "@/ui/ActionButton";

const HOUR = 3_600;
const DURATIONS: [label: string, seconds: number][] = [
  ["For 1 hour", HOUR],
  ["For 8 hours", 8 * HOUR],
  ["For 1 day", 24 * HOUR],
  ["For 1 week", 7 * 24 * HOUR],
];

/** Withholds the notifications of an alert for a time, or ends that. */
export function MuteButton({ status, denied }: { status: AlertStatus; denied: string | undefined }): ReactNode {
  const { mutate, isPending } = useWrite(AlertService.method.muteAlert);
  const mute = (seconds: number) => mutate({ alert: status.id, seconds });
  if (denied || status.mutedUntilMs) {
    return (
      <ActionButton variant="default" denied={denied} loading={isPending} onClick={() => mute(0)}>
        {status.mutedUntilMs ? "Unmute" : "Mute"}
      </ActionButton>
    );
  }
  return (
    <Menu>
      <Menu.Target>
        <Button variant="default" loading={isPending}>
          Mute
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        {DURATIONS.map(([label, seconds]) => (
          <Menu.Item key={label} onClick={() => mute(seconds)}>
            {label}
          </Menu.Item>
        ))}
      </Menu.Dropdown>
    </Menu>
  );
}
