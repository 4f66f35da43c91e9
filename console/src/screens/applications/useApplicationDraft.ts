import { type Application, ApplicationService } from "@admin/application_pb";
import { Code } from "@connectrpc/connect";
import { useMemo, useState } from "react";
import { notifyError, refresh, useWrite } from "@/client/calls";
import { hasCode, violationsOf } from "@/client/errors";
import { isEqual, type JsonObject, setIn, textAt } from "@/editor/json";
import type { Draft, Stored } from "@/editor/useDraft";

/** The fields are named as the server's violations name them. An empty one is absent, as after an edit. */
function toStored({ name, description, clientId, clientCertificate, etag }: Application): Stored {
  const fields = Object.entries({ name, description, client_id: clientId, client_certificate: clientCertificate });
  return { document: Object.fromEntries(fields.filter(([, value]) => value)), etag };
}

/** Like `useDraft`, but saves with UpdateApplication: the manifest of an application has no etag. */
export function useApplicationDraft(application: Application, isReadOnly: boolean): Draft {
  const stored = useMemo(() => toStored(application), [application]);
  const [edits, setEdits] = useState<{ base: Stored; document: JsonObject }>();
  const [hasConflict, setHasConflict] = useState(false);
  const write = useWrite(ApplicationService.method.updateApplication, { success: "Saved", inlineError: true });
  const document = edits?.document ?? stored.document;
  const base = edits && !isEqual(edits.base.document, stored.document) ? edits.base : stored;

  const send = async (edited: JsonObject, ifMatch: string) => {
    setHasConflict(false);
    try {
      await write.mutateAsync({
        application: application.id,
        name: textAt(edited, "name"),
        description: textAt(edited, "description"),
        clientId: textAt(edited, "client_id"),
        clientCertificate: textAt(edited, "client_certificate"),
        ifMatch,
      });
      setEdits(undefined);
      return true;
    } catch (error) {
      if (hasCode(error, Code.Aborted)) await refresh().then(() => setHasConflict(true));
      else notifyError(error);
      return false;
    }
  };

  return {
    document,
    stored,
    base,
    isReadOnly,
    hasConflict,
    isDirty: edits !== undefined,
    isSaving: write.isPending,
    violations: edits && write.error ? violationsOf(write.error) : [],
    warnings: [],
    syntaxError: undefined,
    setSyntaxError: () => {},
    generation: 0,
    set: (path, value) => {
      if (write.isError) write.reset();
      const after = setIn(document, path, value) as JsonObject;
      setEdits(isEqual(after, base.document) ? undefined : { base, document: after });
    },
    save: () => send(document, base.etag),
    saveWith: (changed) => send(changed, base.etag),
    discard: () => {
      setEdits(undefined);
      setHasConflict(false);
    },
    resolve: (chosen) => {
      if (!chosen) return setHasConflict(false);
      setEdits({ base: stored, document: chosen });
      void send(chosen, stored.etag);
    },
  };
}
