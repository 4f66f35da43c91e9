/** The conditions that only log records can meet, as parameters of the URL and as inputs. */

import { Checkbox, NativeSelect, TagsInput, TextInput } from "@mantine/core";
import { useDebouncedCallback } from "@mantine/hooks";
import { type ReactNode, useState } from "react";
import { LogType } from "@/gen/tidegate/analytics/v1/records_pb";
import type { ExtraFilter } from "@/screens/analytics/controls";
import type { View } from "@/screens/analytics/view";
import type { Search } from "./useLogs";

const TYPES = [
  { value: "", label: "Default", types: [] },
  { value: "request", label: "Requests", types: [LogType.REQUEST] },
  { value: "webhook", label: "Webhook calls", types: [LogType.WEBHOOK] },
  { value: "message", label: "Messages", types: [LogType.MESSAGE] },
  { value: "health", label: "Health transitions", types: [LogType.HEALTH] },
];
const METHODS = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"];
const LATENCY_MS_MAX = 1e9;

export function logFilterOf(parameters: URLSearchParams): Search["logFilter"] {
  const text = (name: string) => parameters.get(name)?.trim() ?? "";
  const latency = Math.min(Math.max(Number(text("minLatency")) || 0, 0), LATENCY_MS_MAX);
  return {
    types: TYPES.find(({ value }) => value === text("type"))?.types,
    methods: parameters.getAll("method"),
    pathPrefix: text("path"),
    requestIds: [text("requestId")].filter(Boolean),
    transactionIds: [text("transactionId")].filter(Boolean),
    traceIds: [text("traceId")].filter(Boolean),
    onlyFailed: text("failed") === "true",
    minLatencyUs: BigInt(Math.round(latency * 1000)),
  };
}

interface TextProps {
  view: View;
  parameter: string;
  label: string;
  type?: "search" | "number";
}

/** It changes the URL after a pause in typing. */
function TextFilter({ view, parameter, label, type = "search" }: TextProps): ReactNode {
  const [typed, setTyped] = useState<string>();
  const report = useDebouncedCallback((text: string) => view.update({ [parameter]: text }, { replace: true }), 300);
  return (
    <TextInput
      size="xs"
      type={type}
      step="any"
      label={label}
      placeholder="Any"
      spellCheck={false}
      value={typed ?? view.parameters.get(parameter) ?? ""}
      onBlur={() => {
        report.flush();
        setTyped(undefined);
      }}
      onChange={({ currentTarget: { value } }) => {
        setTyped(value);
        report(value);
      }}
    />
  );
}

export function logInputs(view: View): ExtraFilter[] {
  const { parameters, update } = view;
  const text = (parameter: string, label: string, type?: "number") => ({
    parameter,
    input: <TextFilter view={view} parameter={parameter} label={label} type={type} />,
  });
  const method = (
    <TagsInput
      size="xs"
      label="Method"
      placeholder={parameters.has("method") ? undefined : "All"}
      styles={{ inputField: { minWidth: 24 } }}
      data={METHODS}
      value={parameters.getAll("method")}
      onChange={(methods) => update({ method: methods.map((name) => name.toUpperCase()) })}
    />
  );
  const type = (
    <NativeSelect
      size="xs"
      label="Type"
      data={TYPES.map(({ value, label }) => ({ value, label }))}
      value={parameters.get("type") ?? ""}
      onChange={(event) => update({ type: event.currentTarget.value })}
    />
  );
  const failed = (
    <Checkbox
      size="xs"
      mt={31}
      label="Only errors"
      checked={parameters.get("failed") === "true"}
      onChange={(event) => update({ failed: event.currentTarget.checked ? "true" : "" })}
    />
  );
  return [
    { parameter: "method", isMain: true, input: method },
    { ...text("path", "Path starts with"), isMain: true },
    { ...text("requestId", "Request ID"), isMain: true },
    text("transactionId", "Transaction ID"),
    text("traceId", "Trace ID"),
    text("minLatency", "Latency from (ms)", "number"),
    { parameter: "type", input: type },
    { parameter: "failed", input: failed },
  ];
}
