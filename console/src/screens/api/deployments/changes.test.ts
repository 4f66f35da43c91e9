import { expect, test } from "vitest";
import { describeChanges } from "./changes";

const version = (target: string, more: object) => ({
  listeners: [{ type: "http", paths: [{ path: "/shop" }] }],
  endpointGroups: [{ name: "default", endpoints: [{ name: "main", configuration: { target } }] }],
  flows: [{ name: "All", request: [{ policy: "mock" }] }],
  plans: [{ id: "a", name: "Gold", status: "published", security: { type: "api-key" } }],
  ...more,
});

test("a new flow before the others changes only itself", () => {
  const flows = [
    { name: "Limit", request: [{ policy: "rate-limit" }] },
    { name: "All", request: [{ policy: "mock" }] },
  ];
  expect(describeChanges(version("http://a", {}), version("http://b", { flows }))).toEqual([
    "Points the endpoint “main” at http://b instead of http://a.",
    "Adds the flow “Limit” (rate-limit).",
  ]);
});

test("only what edges serve counts", () => {
  const plans = [
    { id: "a", name: "Gold", status: "closed" },
    { id: "b", name: "Next", status: "staging" },
    { id: "c", name: "Free", status: "PUBLISHED", security: { type: "KEY_LESS" } },
  ];
  const flows = [{ name: "All", request: [{ policy: "mock", enabled: false }] }];
  expect(describeChanges(version("t", {}), version("t", { plans, flows, description: "New" }))).toEqual([
    "Adds the plan “Free” (Keyless).",
    "Removes the plan “Gold”.",
    "Removes the step “mock” in the flow “All”.",
  ]);
});
