import type { Permission } from "@/client/names";

/** The pages of an API, as its navigation lists them. */

interface ApiPage {
  label: string;
  to: string;
  /** The permission to read. */
  needs: Permission;
  /** A permission in the environment that also allows it. */
  orInEnvironment?: Permission;
  /** The types of API that have it; all by default. */
  types?: string[];
}

const HTTP = ["proxy", "message"];

export const API_PAGES: { title: string; pages: ApiPage[] }[] = [
  { title: "", pages: [{ label: "General", to: "", needs: "DEFINITION" }] },
  {
    title: "Design",
    pages: [
      { label: "Entrypoints", to: "entrypoints", needs: "DEFINITION" },
      { label: "Endpoints", to: "endpoints", needs: "GATEWAY_DEFINITION" },
      { label: "Policy studio", to: "policies", needs: "GATEWAY_DEFINITION" },
      { label: "Properties", to: "properties", needs: "GATEWAY_DEFINITION" },
      { label: "Resources", to: "resources", needs: "GATEWAY_DEFINITION" },
      { label: "CORS", to: "cors", needs: "DEFINITION", types: HTTP },
      { label: "Response templates", to: "response-templates", needs: "GATEWAY_DEFINITION", types: HTTP },
      { label: "Documentation", to: "documentation", needs: "DOCUMENTATION" },
      { label: "Metadata", to: "metadata", needs: "GATEWAY_DEFINITION" },
      { label: "Media", to: "media", needs: "DOCUMENTATION" },
      { label: "YAML", to: "yaml", needs: "GATEWAY_DEFINITION" },
    ],
  },
  {
    title: "Release",
    pages: [
      { label: "Score", to: "score", needs: "GATEWAY_DEFINITION" },
      { label: "Debug", to: "debug", needs: "GATEWAY_DEFINITION", types: ["proxy"] },
      { label: "Deployments", to: "deployments", needs: "DEFINITION" },
      { label: "Rollout", to: "rollout", needs: "DEFINITION" },
    ],
  },
  {
    title: "Traffic",
    pages: [
      { label: "Analytics", to: "analytics", needs: "ANALYTICS" },
      { label: "Logs", to: "logs", needs: "LOG" },
      { label: "Health", to: "health", needs: "HEALTH", types: ["proxy"] },
      { label: "Alerts", to: "alerts", needs: "ALERT", orInEnvironment: "ALERT" },
      { label: "Notifiers", to: "notifiers", needs: "NOTIFICATION", orInEnvironment: "NOTIFICATION" },
      { label: "Connections", to: "connections", needs: "ANALYTICS", types: ["native"] },
    ],
  },
  {
    title: "Access",
    pages: [
      { label: "Plans", to: "plans", needs: "PLAN" },
      { label: "Subscriptions", to: "subscriptions", needs: "SUBSCRIPTION" },
      { label: "Broadcast", to: "broadcast", needs: "MESSAGE" },
      { label: "Members", to: "members", needs: "MEMBER" },
      { label: "Audit log", to: "audit", needs: "AUDIT" },
    ],
  },
];
