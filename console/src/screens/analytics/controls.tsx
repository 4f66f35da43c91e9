/** The time range and the filters above a dashboard or a log search. */

import { ActionIcon, Button, Group, NativeSelect, Paper, Stack, TextInput, Tooltip } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { IconCalendar, IconRefresh } from "@tabler/icons-react";
import { useIsFetching } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { queryClient } from "@/client/calls";
import { formatDuration } from "@/screens/cluster/format";
import { FormDialog } from "@/ui/dialogs";
import classes from "./analytics.module.css";
import { FilterInput } from "./FilterInput";
import {
  ALL_TIME,
  boundsOf,
  conflictOf,
  type Interval,
  LISTS,
  type ListName,
  type Parameters,
  PRESETS,
  rangeParameters,
  selectionParameters,
} from "./selection";
import { formatInterval, toLocalInput } from "./times";
import { ANALYTICS_KEY, DEFAULT_REFRESH, REFRESH_SECONDS, type View } from "./view";

const FIXED = "fixed";
const FILTER_WIDTH_MAX = 240;

export function RangeControls({ view }: { view: View }): ReactNode {
  const [{ range, update }, [isEditing, dialog]] = [view, useDisclosure()];
  const isFetching = useIsFetching({ queryKey: [ANALYTICS_KEY] }) > 0;
  const ranges = [
    ...[...PRESETS].map(([value, [label]]) => ({ value, label })),
    ...(view.isLogSearch ? [{ value: ALL_TIME, label: "All stored logs" }] : []),
    ...(typeof range === "string" ? [] : [{ value: FIXED, label: formatInterval(range) }]),
  ];
  const intervals = REFRESH_SECONDS.map((value) => ({
    value,
    label: value === "0" ? "No refresh" : `Every ${formatDuration(Number(value) * 1000)}`,
  }));
  return (
    <Group gap={6}>
      <NativeSelect
        aria-label="Time range"
        data={ranges}
        value={typeof range === "string" ? range : FIXED}
        onChange={(event) => update(rangeParameters(event.currentTarget.value))}
      />
      <Tooltip label="Choose times">
        <ActionIcon variant="default" size="input-sm" aria-label="Choose times" onClick={dialog.open}>
          <IconCalendar size={16} />
        </ActionIcon>
      </Tooltip>
      {!view.isLogSearch && typeof range === "string" && (
        <NativeSelect
          aria-label="Refresh interval"
          data={intervals}
          value={view.refresh}
          onChange={({ currentTarget: { value } }) =>
            update({ refresh: value === DEFAULT_REFRESH ? "" : value }, { replace: true })
          }
        />
      )}
      <Tooltip label="Refresh">
        <ActionIcon
          variant="default"
          size="input-sm"
          aria-label="Refresh"
          onClick={() => queryClient.invalidateQueries({ queryKey: [ANALYTICS_KEY] })}
        >
          <IconRefresh size={16} opacity={isFetching ? 0.35 : 1} />
        </ActionIcon>
      </Tooltip>
      {isEditing && <TimesDialog view={view} onClose={dialog.close} />}
    </Group>
  );
}

function TimesDialog({ view, onClose }: { view: View; onClose(): void }): ReactNode {
  const [texts, setTexts] = useState(() => {
    const { fromMs, toMs } = boundsOf(view.range === ALL_TIME ? "24h" : view.range);
    return { from: toLocalInput(Number(fromMs)), to: toLocalInput(Number(toMs) || Date.now()) };
  });
  const interval: Interval = { from: Date.parse(texts.from), to: Date.parse(texts.to) };
  const input = (name: keyof Interval, label: string, error?: string | false) => (
    <TextInput
      type="datetime-local"
      step={1}
      required
      min="1970-01-02T00:00"
      max="9999-01-01T00:00"
      label={label}
      error={error}
      value={texts[name]}
      onChange={(event) => setTexts({ ...texts, [name]: event.currentTarget.value })}
    />
  );
  const submit = () => {
    view.update(rangeParameters(interval));
    onClose();
  };
  return (
    <FormDialog
      title="Time range"
      action="Show"
      isDisabled={!(interval.from < interval.to)}
      onSubmit={submit}
      onClose={onClose}
    >
      {input("from", "From")}
      {input("to", "Until", interval.from >= interval.to && "The end must be after the start.")}
    </FormDialog>
  );
}

/** An input of a filter that is not a list of `LISTS`. */
export interface ExtraFilter {
  parameter: string;
  isMain?: boolean;
  input: ReactNode;
}

interface Props {
  view: View;
  /** The lists that are shown also while they are empty. */
  main: ListName[];
  extra?: ExtraFilter[];
  /** Shown after the range. */
  children?: ReactNode;
}

export function Toolbar({ view, main, extra = [], children }: Props): ReactNode {
  const [showsAll, { toggle }] = useDisclosure();
  // A list that conflicts with what the page is about can never be used.
  const names = (view.lists ?? []).filter((name) => view.isLogSearch || !conflictOf(view.fixed ?? {}, name));
  const lists = names.map((name): ExtraFilter => {
    const [{ parameter }, value] = [LISTS[name], view.chosen[name] ?? []];
    const conflict = !view.isLogSearch && value.length === 0 ? conflictOf(view.selection, name) : undefined;
    const input = (
      <FilterInput
        key={name}
        size="xs"
        view={view}
        name={name}
        value={value}
        disabled={conflict !== undefined}
        description={conflict && `Not counted by ${LISTS[conflict].label.toLowerCase()}`}
        onChange={(values) => view.update({ [parameter]: values })}
      />
    );
    return { parameter, isMain: main.includes(name), input };
  });
  const filters = [...lists, ...extra].sort((a, b) => Number(b.isMain ?? false) - Number(a.isMain ?? false));
  const isSet = ({ parameter }: ExtraFilter) => view.parameters.has(parameter);
  const shown = filters.filter((filter) => showsAll || filter.isMain || isSet(filter));
  const cleared: Parameters = {
    ...selectionParameters({}),
    ...Object.fromEntries(extra.map((one) => [one.parameter, ""])),
  };
  return (
    <Paper component="search" aria-label="Filters" withBorder p="sm">
      <Stack gap="xs">
        <Group gap="sm">
          <RangeControls view={view} />
          {children}
          <Group gap={0} ml="auto">
            {filters.some(isSet) && (
              <Button variant="subtle" size="compact-sm" onClick={() => view.update(cleared)}>
                Clear filters
              </Button>
            )}
            {filters.some(({ isMain }) => !isMain) && (
              <Button variant="subtle" size="compact-sm" aria-expanded={showsAll} onClick={toggle}>
                {showsAll ? "Fewer filters" : "More filters"}
              </Button>
            )}
          </Group>
        </Group>
        <div className={classes.filters} style={{ maxWidth: shown.length * FILTER_WIDTH_MAX }}>
          {shown.map(({ parameter, input }) => (
            <div key={parameter}>{input}</div>
          ))}
        </div>
      </Stack>
    </Paper>
  );
}
