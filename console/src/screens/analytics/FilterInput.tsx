import { ApplicationService } from "@admin/application_pb";
import { TagsInput, type TagsInputProps } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useRead } from "@/client/calls";
import { CATALOGUE, planName, useApiCatalogue } from "./groups";
import { ALL_TIME, LISTS, type ListName, parseStatus } from "./selection";
import { useAnalytics, type View, withSelection } from "./view";

const STATUSES = ["2xx", "3xx", "4xx", "5xx", "none"];
const SUGGESTIONS_MAX = 50;

/** Returns a unique label for each known value: those with traffic in the range first, then the configured ones. */
function useLabels(view: View, name: ListName, enabled: boolean): Map<string, string> {
  const range = view.range === ALL_TIME ? "24h" : view.range;
  const { apis: onlyApis } = name === "apis" ? {} : view.chosen;
  const unfiltered = { ...withSelection(view, onlyApis ? { apis: onlyApis } : {}), range, refresh: "0" };
  const request = { groupBy: LISTS[name].dimension, limit: 200 };
  const seen = useAnalytics(unfiltered, request, enabled && name !== "statuses").data?.groups ?? [];
  const apis = useApiCatalogue(view, enabled && (name === "apis" || name === "plans"));
  const { data } = useRead(ApplicationService.method.searchApplications, CATALOGUE, {
    enabled: enabled && name === "applications",
    staleTime: "static",
  });
  const plans = apis
    .filter((api) => !onlyApis || onlyApis.includes(api.id) || onlyApis.includes(api.name))
    .flatMap((api) => api.plans.map((plan) => ({ id: plan.id, name: planName(view, plan.name, api.name) })));
  const configured: Partial<Record<ListName, { id: string; name: string }[]>> = {
    apis,
    plans,
    applications: data?.applications,
    statuses: STATUSES.map((id) => ({ id, name: id })),
  };
  const names = new Map(seen.map((group) => [group.key, group.name || group.key]));
  for (const one of configured[name] ?? []) names.set(one.id, one.name);
  const counts = Map.groupBy(names.values(), (label) => label);
  return new Map([...names].map(([id, label]) => [id, counts.get(label)?.length === 1 ? label : `${label} (${id})`]));
}

interface Props extends Pick<TagsInputProps, "size" | "error" | "readOnly" | "disabled" | "description"> {
  view: View;
  name: ListName;
  /** What an empty list means. */
  emptyText?: string;
  value: string[];
  onChange(values: string[]): void;
}

/** Edits one list of a filter. It shows names and keeps IDs, and also takes values that it does not suggest. */
export function FilterInput({ view, name, emptyText = "All", value, onChange, error, ...props }: Props): ReactNode {
  const [wasFocused, setWasFocused] = useState(false);
  const hasIds = value.length > 0 && ["apis", "applications", "plans"].includes(name);
  const labels = useLabels(view, name, wasFocused || hasIds);
  const ids = new Map([...labels].map(([id, label]) => [label, id]));
  const wrong = name === "statuses" && value.find((text) => !parseStatus(text));
  return (
    <TagsInput
      {...props}
      label={LISTS[name].label}
      placeholder={value.length === 0 ? emptyText : undefined}
      error={error || (wrong && `${wrong} is ignored. Write 404, 5xx, 400-403 or none.`)}
      inputWrapperOrder={["label", "input", "description", "error"]}
      styles={{ inputField: { minWidth: 24 } }}
      splitChars={name === "statuses" ? [",", " "] : []}
      limit={SUGGESTIONS_MAX}
      maxDropdownHeight={260}
      comboboxProps={{ width: 280, position: "bottom-start", shadow: "md" }}
      data={[...ids.keys()]}
      value={value.map((id) => labels.get(id) ?? id)}
      onFocus={() => setWasFocused(true)}
      onChange={(texts) => onChange([...new Set(texts.map((text) => ids.get(text) ?? text))])}
    />
  );
}
