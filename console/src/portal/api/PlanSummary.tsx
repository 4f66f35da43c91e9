import { Badge, Group, Text } from "@mantine/core";
import type { Plan } from "@portal/catalogue_pb";
import { IconCheck } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { needsSubscription, securityName } from "../catalogue/names";

export function PlanSummary({ plan }: { plan: Plan }): ReactNode {
  return (
    <>
      <Group gap={4}>
        <Badge>{securityName(plan)}</Badge>
        {needsSubscription(plan) && (
          <Badge color="gray">{plan.manualValidation ? "Needs approval" : "Instant access"}</Badge>
        )}
      </Group>
      {plan.description && (
        <Text size="sm" c="dimmed">
          {plan.description}
        </Text>
      )}
      {[...new Set(plan.characteristics)].map((text) => (
        <Group key={text} gap={6} wrap="nowrap" fz="sm">
          <IconCheck size={16} color="var(--mantine-primary-color-filled)" style={{ flex: "none" }} aria-hidden />
          {text}
        </Group>
      ))}
    </>
  );
}
