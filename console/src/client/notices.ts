import type { Notice } from "@admin/api_pb";
import { sentenceCase } from "./errors";

/** A warning as text: its message, its remedy, and its code for the reference. */
export function describeNotice({ message, remedy, code }: Notice): string {
  return `${sentenceCase(message)}. ${remedy} [${code}]`.replaceAll("`", "");
}
