import type { Api } from "@admin/api_pb";
import type { Permission } from "@/client/names";
import { useUrlState } from "@/ui/paths";
import type { ApiContext } from "../context";

/** The dialogs of every page of an API. `release` is deploy, copy, promote, ask, accept or reject; `rollout` is a deployment's number. */
export function useReleaseDialogs() {
  return useUrlState({ release: "", rollout: "" });
}

/** Returns a number from the URL; nothing for other text. */
export function parseNumber(text: string): number | undefined {
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

/** Returns why the stored draft cannot be acted on. */
export function deniedChange({ rights, draft }: ApiContext, permission: Permission = "DEFINITION"): string | undefined {
  return rights.denied(permission, "U") ?? (draft.isDirty ? "Save or discard your changes first" : undefined);
}

export function needsReview({ reviewState }: Api): boolean {
  return reviewState !== "" && reviewState !== "REVIEW_OK";
}

export function deniedDeployment(context: ApiContext): string | undefined {
  const rollout = context.rollout && "Wait for the rollout to end, or abort it";
  return (
    deniedChange(context) ??
    rollout ??
    (needsReview(context.api) ? "A reviewer must accept the draft first" : undefined)
  );
}
