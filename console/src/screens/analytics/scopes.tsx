/** What confines the analytics and logs of an API or an application. */

import { ApplicationService } from "@admin/application_pb";
import type { ReactNode } from "react";
import { useParams } from "react-router";
import { useRead } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { useApi } from "@/screens/api/context";
import { Page } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { QueryState } from "@/ui/QueryState";
import type { Scope } from "./view";

export function useApiScope(): Scope {
  const [{ api, rights }, path, { api: segment = "" }] = [useApi(), usePaths(), useParams()];
  const mayRead = rights.may("LOG", "R");
  return { fixed: { apis: [api.id] }, logs: mayRead ? path("apis", segment, "logs") : undefined };
}

/** A page below an application. */
export function ApplicationPage({ title, children }: { title: string; children(scope: Scope): ReactNode }): ReactNode {
  const [{ application = "" }, path] = [useParams(), usePaths()];
  const query = useRead(ApplicationService.method.getApplication, { application });
  const rights = useRights({ application });
  const mayRead = rights.may("LOG", "R");
  const logs = mayRead ? path("applications", application, "logs") : undefined;
  return (
    <QueryState query={query}>
      {({ id, name }) => (
        <Page
          title={`${title} of ${name}`}
          parents={[
            ["Applications", path("applications")],
            [name, path("applications", application)],
          ]}
        >
          {children({ fixed: { applications: [id] }, logs })}
        </Page>
      )}
    </QueryState>
  );
}
