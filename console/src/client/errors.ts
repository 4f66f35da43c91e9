/** Reads the errors of calls. */

import { Code, ConnectError } from "@connectrpc/connect";
import { BadRequestSchema, ErrorInfoSchema } from "@/gen/google/rpc/error_details_pb";
import { IS_PORTAL, SERVER } from "./server";

/** One wrong field, such as `plans[0].name`. */
export interface Violation {
  field: string;
  description: string;
}

export function hasCode(error: unknown, code: Code): boolean {
  return error instanceof ConnectError && error.code === code;
}

/** Returns whether the node could not be reached, or has no leader. */
export function isUnavailable(error: unknown): boolean {
  return hasCode(error, Code.Unavailable) || isNetworkError(error);
}

function isNetworkError(error: unknown): boolean {
  return error instanceof ConnectError && error.cause instanceof TypeError;
}

/** Returns the machine-readable key, such as `REVIEW_REQUIRED`. */
export function errorKey(error: unknown): string | undefined {
  return ConnectError.from(error).findDetails(ErrorInfoSchema)[0]?.reason;
}

export function violationsOf(error: unknown): Violation[] {
  return ConnectError.from(error).findDetails(BadRequestSchema)[0]?.fieldViolations ?? [];
}

/** Returns a sentence for people. */
export function errorMessage(error: unknown): string {
  if (isNetworkError(error)) return `${SERVER} cannot be reached.`;
  const { rawMessage } = ConnectError.from(error);
  // The names of permissions mean nothing to a consumer.
  if (IS_PORTAL && rawMessage.includes("lack the permission"))
    return "Your account is not allowed to do this. Ask the administrator of this portal for access.";
  return sentenceCase(rawMessage);
}

/** Capitalises a message of the server, unless it begins with a name such as `plans[0]`. */
export function sentenceCase(message: string): string {
  return message.replace(/^[a-z]+ /, (word) => word.charAt(0).toUpperCase() + word.slice(1));
}
