/** What the usage and the logs of an application share. */

import { Button, Group, NativeSelect } from "@mantine/core";
import { ConsumerService } from "@portal/consumer_pb";
import { IconRefresh } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { refresh } from "@/client/calls";
import { PRESETS, rangeParameters } from "@/screens/analytics/selection";
import { formatInterval } from "@/screens/analytics/times";
import { useView, type View } from "@/screens/analytics/view";
import { usePaths } from "../paths";
import { useApplication } from "./reading";

const STATUSES = ["2xx", "3xx", "4xx", "5xx"];

export function useTrafficView(): View {
  const [{ id }, path] = [useApplication(), usePaths()];
  return useView({
    fixed: { applications: [id] },
    lists: ["apis", "statuses"],
    logs: path("applications", id, "logs"),
    service: ConsumerService.method,
  });
}

/** Links in charts and tables add further filters, which can be cleared. */
export function Filters({ view }: { view: View }): ReactNode {
  const { range, chosen, parameters, update } = view;
  const status = chosen.statuses?.[0] ?? "";
  const presets = [...PRESETS].map(([value, [label]]) => ({ value, label }));
  return (
    <Group gap="xs">
      <NativeSelect
        aria-label="Time range"
        data={typeof range === "string" ? presets : [{ value: "", label: formatInterval(range) }, ...presets]}
        value={typeof range === "string" ? range : ""}
        onChange={(event) => update(rangeParameters(event.currentTarget.value))}
      />
      <NativeSelect
        aria-label="Status"
        data={[...new Set(["", ...STATUSES, status])].map((value) => ({ value, label: value || "Any status" }))}
        value={status}
        onChange={(event) => update({ status: event.currentTarget.value })}
      />
      <Button variant="default" leftSection={<IconRefresh size={16} aria-hidden />} onClick={refresh}>
        Refresh
      </Button>
      {parameters.size > 0 && (
        <Button component={Link} to={{ search: "" }} variant="subtle">
          Clear filters
        </Button>
      )}
    </Group>
  );
}
