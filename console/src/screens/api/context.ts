import type { Api } from "@admin/api_pb";
import { useOutletContext } from "react-router";
import type { Rights } from "@/client/permissions";
import type { Draft } from "@/editor/useDraft";

/** What the pages of one API share. */
export interface ApiContext {
  /** As stored. */
  api: Api;
  rights: Rights;
  /** One for all pages, so that edits on several are saved together. */
  draft: Draft;
}

export function useApi(): ApiContext {
  return useOutletContext();
}
