/** Unsaved edits of a stored document: their validation, their storage in the tab, and conflicts. */

import { ApiService, type ApplyMode, type ApplyResult } from "@admin/api_pb";
import { Code } from "@connectrpc/connect";
import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { useEffect, useMemo, useState } from "react";
import { notifyError, refresh, useEnvironment, useWrite } from "@/client/calls";
import { errorMessage, hasCode, type Violation, violationsOf } from "@/client/errors";
import type { ManifestKind } from "@/client/names";
import { describeNotice } from "@/client/notices";
import { callerName } from "@/client/session";
import { call } from "@/client/transport";
import type { Edition, Editor } from "./context";
import { isEqual, type JsonObject, setIn, stringifyJson } from "./json";
import { keepEdits, loadEdits } from "./storedEdits";

const VALIDATION_DELAY_MS = 400;
const NO_VIOLATIONS: Violation[] = [];

export interface Stored {
  /** The canonical document: the `spec` of its manifest, with the name and the ID. */
  document: JsonObject;
  /** Empty for a new one. */
  etag: string;
}

export interface DraftOptions {
  /** The `kind` of its manifest, such as `Api`. */
  kind: ManifestKind;
  /** Identifies it within the kind and the environment. */
  id: string;
  /** The newest stored version, or the template of a new one. Keep its identity stable. */
  stored: Stored;
  isReadOnly?: boolean;
  mode?: ApplyMode;
  edition?: Edition;
  /** Saves a breaking change of a `v2` draft, for which its deployment then asks. */
  allowBreaking?: boolean;
  onSaved?(result: ApplyResult): void;
}

export interface Draft extends Editor {
  stored: Stored;
  base: Stored;
  isDirty: boolean;
  isSaving: boolean;
  /** Whether saving has failed, because the stored version is no longer `base`. */
  hasConflict: boolean;
  syntaxError: string | undefined;
  warnings: Violation[];
  /** Changes when the edits are discarded, so that views with text of their own can reset. */
  generation: number;
  /** Resolves to whether it was stored. */
  save(): Promise<boolean>;
  /** Like `save`, for another document than the edited one. */
  saveWith(document: JsonObject): Promise<boolean>;
  discard(): void;
  /** Saves `document` over the stored version; without one, only closes the conflict. */
  resolve(document?: JsonObject): void;
}

/** Returns the text to apply. Only a new or exported document can be `v2`, whose defaults would change a stored one. */
export function manifest(
  kind: ManifestKind,
  { document: { name, id, "x-tidegate-metadata": more, ...spec }, etag }: Stored,
  edition: Edition = "v1",
): string {
  const metadata = { ...(more as JsonObject), name: name ?? "", id, etag: etag || undefined };
  return stringifyJson({ apiVersion: `tidegate/${edition}`, kind, metadata, spec });
}

function useStoredEdits(key: string) {
  const [edits, setEdits] = useState(() => loadEdits(key));
  useEffect(() => keepEdits(key, edits), [key, edits]);
  const clear = () => {
    // At once, because the caller may unmount before the effect runs.
    keepEdits(key, undefined);
    setEdits(undefined);
  };
  return [edits, setEdits, clear] as const;
}

interface Validation {
  violations: Violation[];
  warnings: Violation[];
}

/** Asks the server what is wrong with a manifest, by a dry run. */
function useValidation(text: string | undefined, mode: ApplyMode | undefined): Validation {
  const [environment, [settled]] = [useEnvironment(), useDebouncedValue(text, VALIDATION_DELAY_MS)];
  const { data } = useQuery<Validation>({
    queryKey: ["validation", environment, settled],
    enabled: settled !== undefined,
    gcTime: 0,
    placeholderData: keepPreviousData,
    queryFn: async ({ signal }) => {
      try {
        const { results } = await call(
          ApiService.method.apply,
          { textDocuments: [{ text: settled }], dryRun: true, mode },
          environment,
          signal,
        );
        const warnings = results.flatMap(({ notices }) =>
          notices.map((notice) => ({ field: inDocument(notice.path), description: describeNotice(notice) })),
        );
        return { violations: NO_VIOLATIONS, warnings };
      } catch (error) {
        if (
          ![Code.InvalidArgument, Code.FailedPrecondition, Code.AlreadyExists, Code.PermissionDenied].some((code) =>
            hasCode(error, code),
          )
        )
          throw error;
        return { violations: fieldViolations(error), warnings: [] };
      }
    },
  });
  return (text !== undefined && data) || { violations: NO_VIOLATIONS, warnings: [] };
}

const inDocument = (path: string) => path.replace(/^(spec|metadata)\./, "");

/** Returns violations with paths in the canonical document, and without their source and the value, which a form shows. */
export function fieldViolations(error: unknown): Violation[] {
  const found = violationsOf(error).map(({ field, description }) => ({
    field: inDocument(field),
    description: description
      .replace(/ \((text_)?documents\[\d+\][^)]*\)$/, "")
      .replace("nothing, expected a value (required)", "A value is required")
      .replace(/^("([^"\\]|\\.)*"|[\w.-]+|\[.*\]|\{.*\}), expected /s, "Expected "),
  }));
  return found.length > 0 ? found : [{ field: "", description: errorMessage(error) }];
}

/** Like `set`, for an edit that depends on the whole document. */
type Change = (edit: (document: JsonObject) => JsonObject) => void;

/** Edits a document. Mount it with a `key` that changes with `kind` and `id`. */
export function useDraft({
  kind,
  id,
  stored,
  isReadOnly = false,
  mode,
  edition,
  allowBreaking,
  onSaved,
}: DraftOptions): Draft & { change: Change } {
  const key = ["draft", callerName(), useEnvironment(), kind, id].join("/");
  const [edits, setEdits, clear] = useStoredEdits(key);
  const [syntaxError, setSyntaxError] = useState<string>();
  const [hasConflict, setHasConflict] = useState(false);
  const [generation, setGeneration] = useState(0);
  const document = edits?.document ?? stored.document;
  // An etag also changes with what is not in the document, such as the state of an API.
  const base = useMemo(
    () => (edits && !isEqual(edits.base.document, stored.document) ? edits.base : stored),
    [edits, stored],
  );
  const text = useMemo(
    () => edits && manifest(kind, { document: edits.document, etag: "" }, edition),
    [kind, edits, edition],
  );
  const write = useWrite(ApiService.method.apply, { success: "Saved", inlineError: true });

  const send = async (version: Stored) => {
    setHasConflict(false);
    try {
      const { results } = await write.mutateAsync({
        textDocuments: [{ text: manifest(kind, version, edition) }],
        mode,
        allowBreaking,
      });
      clear();
      if (results[0]) onSaved?.(results[0]);
      return true;
    } catch (error) {
      if (hasCode(error, Code.Aborted)) {
        await refresh();
        setHasConflict(true);
      } else {
        notifyError(error);
      }
      return false;
    }
  };

  const change: Change = (edit) =>
    setEdits((before = { base: stored, document: stored.document }) => {
      const after = edit(before.document);
      return isEqual(after, before.base.document) ? undefined : { base: before.base, document: after };
    });

  return {
    ...useValidation(text, mode),
    document,
    edition,
    stored,
    base,
    isDirty: edits !== undefined || syntaxError !== undefined,
    isReadOnly,
    isSaving: write.isPending,
    hasConflict,
    syntaxError,
    setSyntaxError,
    generation,
    change,
    set: (path, value) => change((before) => setIn(before, path, value) as JsonObject),
    save: () => send({ document, etag: base.etag }),
    saveWith: (changed) => send({ document: changed, etag: base.etag }),
    discard: () => {
      clear();
      setHasConflict(false);
      setGeneration(generation + 1);
    },
    resolve: (chosen) => {
      if (!chosen) return setHasConflict(false);
      setEdits({ base: stored, document: chosen });
      void send({ document: chosen, etag: stored.etag });
    },
  };
}
