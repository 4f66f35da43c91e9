import { Stack } from "@mantine/core";
import type { ReactNode } from "react";
import { GROUPINGS } from "@/screens/analytics/groups";
import { Traffic } from "@/screens/analytics/Traffic";
import { Filters, useTrafficView } from "./traffic";

const RANKINGS = [
  { title: "By API", grouping: GROUPINGS.API },
  { title: "By status", grouping: GROUPINGS.STATUS },
];

export function Component(): ReactNode {
  const view = useTrafficView();
  return (
    <Stack>
      <Filters view={view} />
      <Traffic view={view} rankings={RANKINGS} />
    </Stack>
  );
}
