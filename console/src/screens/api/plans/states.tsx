import type { ReactNode } from "react";
import { type Json, listAt, textAt } from "@/editor/json";
import { Status, type Tone } from "@/ui/values";

const SECURITY_NAMES: Record<string, string> = {
  "": "Push",
  "key-less": "Keyless",
  "api-key": "API key",
  jwt: "JWT",
  oauth2: "OAuth2",
  mtls: "Mutual TLS",
};

const STAGES: Record<string, [Tone, string]> = {
  staging: ["pending", "Draft"],
  published: ["ok", "Published"],
  deprecated: ["warning", "Deprecated"],
  closed: ["off", "Closed"],
};

/** A push plan has no security type. */
export function securityName(type: string): string {
  return SECURITY_NAMES[type] ?? type;
}

/** Definitions may spell api-key as API_KEY. */
export function securityOf(plan: Json | undefined): string {
  return textAt(plan, "security", "type").toLowerCase().replaceAll("_", "-");
}

export function stageOf(plan: Json | undefined): string {
  return textAt(plan, "status").toLowerCase() || "staging";
}

export function isServed(plan: Json): boolean {
  return ["published", "deprecated"].includes(stageOf(plan));
}

/** Returns whether a plan admits every request without a credential. */
export function isOpen(plan: Json): boolean {
  const paths = listAt(plan, "paths");
  const hasAllPaths = (paths.length === 0 || paths.includes("/")) && listAt(plan, "exceptPaths").length === 0;
  return securityOf(plan) === "key-less" && hasAllPaths && !textAt(plan, "selectionRule");
}

/** Returns a keyless plan that serves every path beside a plan with credentials, although its `paths` do not say so. */
export function implicitlyOpenPlan(plans: Json[]): Json | undefined {
  const served = plans.filter(isServed);
  const isGuarded = served.map(securityOf).some((type) => type && type !== "key-less");
  return isGuarded ? served.find((plan) => isOpen(plan) && listAt(plan, "paths").length === 0) : undefined;
}

export function PlanStatus({ plan }: { plan: Json | undefined }): ReactNode {
  const [tone, label] = STAGES[stageOf(plan)] ?? ["off", stageOf(plan)];
  return <Status tone={tone}>{label}</Status>;
}
