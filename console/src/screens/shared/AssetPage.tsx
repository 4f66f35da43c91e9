import { type Asset, AssetKind, AssetService } from "@admin/asset_pb";
import { TargetKind } from "@admin/member_pb";
import { Tabs } from "@mantine/core";
import { type ReactNode, useMemo } from "react";
import { useParams } from "react-router";
import { useRead } from "@/client/calls";
import { type Rights, useRights } from "@/client/permissions";
import { DraftEditor } from "@/editor/DraftEditor";
import { parseObject, textAt } from "@/editor/json";
import { YamlEditor } from "@/editor/lazy";
import { useDraft } from "@/editor/useDraft";
import { Members } from "@/screens/members/Members";
import { Page } from "@/ui/Page";
import { usePaths, useUrlState } from "@/ui/paths";
import { Loading, QueryState } from "@/ui/QueryState";
import { Status } from "@/ui/values";
import { AssetActions } from "./AssetActions";
import { AssetHistory } from "./AssetHistory";
import { AssetStatus } from "./AssetStatus";
import type { Kind } from "./kinds";

interface Props {
  kind: Kind;
  /** The ID of the only asset of its kind, which has no list and no members. */
  only?: string;
  /** The sections that edit it. */
  children(asset: Asset): ReactNode;
}

/** The page of the asset that the URL names. */
export function AssetPage(props: Props): ReactNode {
  const { id = "" } = useParams();
  const query = useRead(AssetService.method.getAsset, { kind: props.kind.kind, asset: props.only ?? id });
  const rights = useRights(props.kind.kind === AssetKind.ORGANIZATION ? "organization" : "environment");
  return (
    <QueryState query={query}>
      {(asset) =>
        rights.isLoaded ? <Loaded key={asset.id} {...props} asset={asset} rights={rights} segment={id} /> : <Loading />
      }
    </QueryState>
  );
}

function Loaded({
  kind,
  only,
  children,
  asset,
  rights,
  segment,
}: Props & { asset: Asset; rights: Rights; segment: string }): ReactNode {
  const path = usePaths();
  const [{ tab }, update] = useUrlState({ tab: "settings" });
  const text = useMemo(() => new TextDecoder().decode(asset.document), [asset.document]);
  const stored = useMemo(() => ({ document: parseObject(text), etag: asset.etag }), [text, asset.etag]);
  const draft = useDraft({ kind: kind.manifest, id: asset.id, stored, isReadOnly: !rights.may(kind.permission, "U") });
  const target = {
    kind: kind.kind === AssetKind.DICTIONARY ? TargetKind.DICTIONARY : TargetKind.SHARED_POLICY_GROUP,
    asset: asset.id,
  };
  const showsMembers = useRights(only ? "environment" : target).may("MEMBER", "R") && !only;
  const manager = textAt(stored.document, "x-tidegate-metadata", "managedBy");
  return (
    <Page
      title={asset.name}
      parents={only ? undefined : [[kind.title, path(kind.segment)]]}
      description={
        manager ? `The next apply by ${manager} replaces changes that are made here.` : only && kind.description
      }
      badges={
        <>
          <AssetStatus asset={asset} />
          {manager && <Status tone="warning">Managed by {manager}</Status>}
        </>
      }
      actions={<AssetActions kind={kind} asset={asset} rights={rights} draft={draft} />}
    >
      <DraftEditor draft={draft} scope={path(kind.segment, segment)}>
        <Tabs value={tab} keepMounted={false} onChange={(next) => update({ tab: next ?? undefined })}>
          <Tabs.List mb="md">
            <Tabs.Tab value="settings">Settings</Tabs.Tab>
            <Tabs.Tab value="yaml">YAML</Tabs.Tab>
            <Tabs.Tab value="deployments">Deployments</Tabs.Tab>
            {showsMembers && <Tabs.Tab value="members">Members</Tabs.Tab>}
          </Tabs.List>
          <Tabs.Panel value="settings">{children(asset)}</Tabs.Panel>
          <Tabs.Panel value="yaml">
            <YamlEditor label="Definition" />
          </Tabs.Panel>
          <Tabs.Panel value="deployments">
            <AssetHistory kind={kind} asset={asset} />
          </Tabs.Panel>
          <Tabs.Panel value="members">
            <Members target={target} description="Owners change and deploy it. Every member can read it and use it." />
          </Tabs.Panel>
        </Tabs>
      </DraftEditor>
    </Page>
  );
}
