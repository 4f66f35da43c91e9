/** OpenAPI documents, which only the REST API imports. */

import { expireSession, session } from "@/client/session";
import { isObject, listAt, parseObject, textAt } from "@/editor/json";

const TIMEOUT_MS = 60_000;

/** Returns whether JSON or YAML has the field `openapi` or `swagger` at its top level. */
export function isOpenapi(text: string): boolean {
  try {
    const document: unknown = JSON.parse(text);
    return isObject(document) && ("openapi" in document || "swagger" in document);
  } catch {
    return /^["']?(openapi|swagger)["']? *:/m.test(text);
  }
}

/** Creates a stopped API without plans, and returns its ID and why the document is not kept, if it is not. */
export async function importOpenapi(
  environment: string,
  payload: string,
  options: { withOASValidationPolicy: boolean; withDocumentation: boolean },
): Promise<{ id: string; notice: string }> {
  const response = await fetch(`/management/v2/environments/${encodeURIComponent(environment)}/apis/_import/swagger`, {
    method: "POST",
    headers: { "Content-Type": "application/json", "X-Xsrf-Token": session.get().current?.csrfToken ?? "" },
    body: JSON.stringify({ payload, ...options }),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch(() => {
    throw new Error("The control plane cannot be reached.");
  });
  if (response.status === 401) expireSession();
  const body = await response
    .text()
    .then(parseObject)
    .catch(() => ({}));
  if (response.ok) return { id: textAt(body, "id"), notice: textAt(body, "notice") };
  const details = listAt(body, "details").map(
    (detail) => `${textAt(detail, "location")}: ${textAt(detail, "message")}`,
  );
  throw new Error(
    details.join("; ") || textAt(body, "message") || `The control plane responded with status ${response.status}.`,
  );
}
