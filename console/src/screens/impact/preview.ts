/** What the control plane says about a change before it is made. */

import { ApiService, type Notice, type PreviewImpactRequestSchema } from "@admin/api_pb";
import type { Impact, ImpactFinding } from "@admin/impact_pb";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { useRead } from "@/client/calls";

export interface Preview {
  /** One for each object that changes; absent until they are known. */
  results?: { impact?: Impact; notices?: Notice[] }[];
  error?: unknown;
  isLoading?: boolean;
}

export type ImpactRequest = MessageInitShape<typeof PreviewImpactRequestSchema>;

/** A dialog never opens with the findings of an earlier one. */
export const UNCACHED = { gcTime: 0 };

export function useImpact(request: ImpactRequest, enabled = true): Preview {
  const { data, error, isLoading } = useRead(ApiService.method.previewImpact, request, { ...UNCACHED, enabled });
  return { results: data && [{ impact: data }], error, isLoading };
}

/** Returns whether the preview has failed. */
export function isUnknown({ error }: Preview): boolean {
  return Boolean(error);
}

export function findingsOf({ results = [] }: Preview): ImpactFinding[] {
  return results.flatMap(({ impact }) => impact?.findings ?? []);
}

export function noticesOf({ results = [] }: Preview): Notice[] {
  return results.flatMap(({ notices }) => notices ?? []);
}
