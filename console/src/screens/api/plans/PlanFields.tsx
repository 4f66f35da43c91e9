/** The fields that a plan has in the form of a new API, in its dialog and on its page. */

import { Alert, Checkbox, NativeSelect } from "@mantine/core";
import type { ReactNode } from "react";
import { useField } from "@/editor/fields";
import { type Json, type Path, textAt } from "@/editor/json";
import { ValuesField } from "@/editor/schema/inputs";
import { isOpen, isServed, securityName, securityOf } from "./states";

const ACCESS = new Map(
  Object.entries({
    "key-less": "Anyone who reaches an edge can call the API.",
    "api-key": "Each subscribed application gets a key.",
    jwt: "Clients send a token from your identity provider.",
    oauth2: "Clients send a token, which your authorisation server checks.",
    mtls: "Clients present the certificate of a subscribed application.",
    "": "Edges deliver messages to each subscriber's URL.",
  }),
);

interface AccessProps {
  types: string[];
  value: string;
  onChange(type: string): void;
}

export function AccessSelect({ types, value, onChange }: AccessProps): ReactNode {
  return (
    <NativeSelect
      label="Access"
      description={ACCESS.get(value)}
      inputWrapperOrder={["label", "input", "description"]}
      data={types.map((type) => ({ value: type, label: securityName(type) }))}
      value={value}
      onChange={(event) => onChange(event.currentTarget.value)}
    />
  );
}

export function Approval({ path }: { path: Path }): ReactNode {
  const { value, set, input } = useField({ path: [...path, "validation"], label: "Subscriptions need approval" });
  return (
    <Checkbox
      label={input.label}
      disabled={input.readOnly}
      checked={textAt(value).toLowerCase() !== "auto"}
      onChange={(event) => set(event.currentTarget.checked ? "manual" : "auto")}
    />
  );
}

export function PlanPaths({ path, isKeyless }: { path: Path; isKeyless: boolean }): ReactNode {
  return (
    <ValuesField
      path={[...path, "paths"]}
      label={isKeyless ? "Public paths" : "Paths"}
      placeholder="All paths"
      hasNames
      description="The plan applies only to these, such as /health, and to the paths below them. They follow the API's path."
    />
  );
}

export function ExceptedPaths({ path }: { path: Path }): ReactNode {
  return (
    <ValuesField
      path={[...path, "exceptPaths"]}
      label="Except"
      placeholder="None"
      hasNames
      description="The plan does not apply to these, such as /admin, or to the paths below them."
    />
  );
}

/** Says that a keyless plan makes the credentials of the others optional. */
export function StillOpen({ plans }: { plans: Json[] }): ReactNode {
  const served = plans.filter(isServed);
  const open = served.find(isOpen);
  const guarded = served.map(securityOf).find((type) => type && type !== "key-less");
  if (!open || !guarded) return null;
  return (
    <Alert color="yellow" title={`The API is still open without ${guarded === "api-key" ? "a key" : "credentials"}`}>
      The plan {textAt(open, "name")} admits anyone to every path. Close it, or give it public paths.
    </Alert>
  );
}
