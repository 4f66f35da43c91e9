import { expireSession, session } from "@/client/session";
import { type JsonObject, listAt, parseObject, textAt } from "@/editor/json";

const TIMEOUT_MS = 60_000;

/** Calls a route of the REST API that gRPC lacks. `path` is below the environment. */
export async function post(environment: string, path: string, request: object): Promise<JsonObject> {
  const response = await fetch(`/management/v2/environments/${encodeURIComponent(environment)}/${path}`, {
    method: "POST",
    headers: { "Content-Type": "application/json", "X-Xsrf-Token": session.get().current?.csrfToken ?? "" },
    body: JSON.stringify(request),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch(() => {
    throw new Error("The control plane cannot be reached.");
  });
  if (response.status === 401) expireSession();
  const body = await response
    .text()
    .then(parseObject)
    .catch(() => ({}));
  if (response.ok) return body;
  const details = listAt(body, "details").map(
    (detail) => `${textAt(detail, "location")}: ${textAt(detail, "message")}`,
  );
  throw new Error(
    details.join("; ") || textAt(body, "message") || `The control plane responded with status ${response.status}.`,
  );
}
