/** The versions of an API: its stored draft and its deployments. */

import { type Api, ApiService, Spelling } from "@admin/api_pb";
import { Alert, Button, Group } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useMemo, useState } from "react";
import { useEnvironment } from "@/client/calls";
import { call } from "@/client/transport";
import { getIn, isObject, type Json, parseObject } from "@/editor/json";
import { DiffView } from "@/editor/lazy";
import { Loading, QueryState } from "@/ui/QueryState";

/** The number that stands for the draft, as in the admin API. */
export const DRAFT = 0;

/** Fields that are not versioned: an export omits them, or fills them in from the present. */
const UNVERSIONED = ["id", "definitionVersion", "state", "members", "groups", "x-tidegate-metadata"];

function versioned(document: Json | undefined, name?: Json): Json {
  const fields = Object.entries({ name, ...(isObject(document) && document) });
  return Object.fromEntries(fields.filter(([field]) => !UNVERSIONED.includes(field)));
}

/** Without a number, there is no document. */
export function useVersion(api: Api, number: number | undefined) {
  const environment = useEnvironment();
  const draft = useMemo(() => versioned(parseObject(api.document)), [api.document]);
  const query = useQuery({
    queryKey: ["deployed document", environment, api.id, String(api.createdMs), number],
    enabled: Boolean(number),
    staleTime: "static",
    queryFn: async ({ signal }) => {
      const request = { api: api.id, number: BigInt(number ?? 0), spelling: Spelling.TIDEGATE };
      const [{ content }, { fromYaml }] = await Promise.all([
        call(ApiService.method.exportApi, request, environment, signal),
        import("@/editor/yaml"),
      ]);
      const parsed = fromYaml(new TextDecoder().decode(content));
      if ("problem" in parsed) throw new Error(parsed.problem.message);
      const value = versioned(getIn(parsed.value, ["spec"]), getIn(parsed.value, ["metadata", "name"]));
      return { label: `Deployment ${number}`, value };
    },
  });
  if (number) return query;
  const data = number === DRAFT ? { label: "Draft", value: draft } : { label: "Nothing deployed", value: undefined };
  return { data, error: null, refetch: query.refetch };
}

/** Compares two versions; `from` is the live deployment by default. */
export function VersionDiff({ api, from, to }: { api: Api; from?: number; to: number }): ReactNode {
  const before = useVersion(api, from ?? (Number(api.deploymentNumber) || undefined));
  const after = useVersion(api, to);
  if (!before.data && !before.error) return <Loading />;
  return (
    <QueryState query={before}>
      {(a) => <QueryState query={after}>{(b) => <DiffView from={a} to={b} />}</QueryState>}
    </QueryState>
  );
}

/**
 * Keeps the version that a dialog has opened with, so that a decision applies to what was read. `notice` offers the
 * newer one while there is one.
 */
export function useSeenVersion(api: Api): { seen: Api; notice: ReactNode } {
  const [first, setFirst] = useState(api);
  const isCurrent = first.etag === api.etag;
  const notice = !isCurrent && (
    <Alert color="yellow">
      <Group justify="space-between">
        The API has changed since you opened this dialog.
        <Button variant="default" size="xs" onClick={() => setFirst(api)}>
          Show the new version
        </Button>
      </Group>
    </Alert>
  );
  return { seen: isCurrent ? api : first, notice };
}
