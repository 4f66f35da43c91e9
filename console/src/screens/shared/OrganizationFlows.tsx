import { ApiService, ApplyMode } from "@admin/api_pb";
import { AssetService } from "@admin/asset_pb";
import { Paper } from "@mantine/core";
import type { ReactNode } from "react";
import { useRead, useWrite } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { manifest } from "@/editor/useDraft";
import { FlowStudio } from "@/screens/studio/FlowStudio";
import { BeforePlans } from "@/screens/studio/policies";
import { ActionButton } from "@/ui/ActionButton";
import { Empty } from "@/ui/Empty";
import { Page } from "@/ui/Page";
import { QueryState } from "@/ui/QueryState";
import { AssetPage } from "./AssetPage";
import { ORGANIZATION } from "./kinds";

export function Component(): ReactNode {
  const query = useRead(AssetService.method.listAssets, { kind: ORGANIZATION.kind });
  return (
    <QueryState query={query}>
      {({ assets: [asset] }) =>
        asset ? (
          <AssetPage kind={ORGANIZATION} only={asset.id}>
            {() => (
              <BeforePlans value>
                <FlowStudio apiType="proxy" isOrganization />
              </BeforePlans>
            )}
          </AssetPage>
        ) : (
          <NoFlows />
        )
      }
    </QueryState>
  );
}

function NoFlows(): ReactNode {
  const write = useWrite(ApiService.method.apply);
  const text = manifest(ORGANIZATION.manifest, {
    document: { name: ORGANIZATION.title, flows: [{ name: "Every request" }] },
    etag: "",
  });
  return (
    <Page title={ORGANIZATION.title} description={ORGANIZATION.description}>
      <Paper withBorder py="xl">
        <Empty
          title="No flows yet"
          description="Use them for what no API may leave out, such as a header or an IP filter."
        >
          <ActionButton
            denied={useRights("organization").denied(ORGANIZATION.permission, "C")}
            loading={write.isPending}
            onClick={() => write.mutate({ textDocuments: [{ text }], mode: ApplyMode.CREATE })}
          >
            Add a flow
          </ActionButton>
        </Empty>
      </Paper>
    </Page>
  );
}
