//! Shared assets: shared policy groups, dictionaries and the organisation's flows.

use serde_json::Value;
use tidegate_model::{AssetKind as ModelKind, DocumentFormat, ExportInfo, export_asset};
use tidegate_proto::admin::v1::{
    Asset, AssetKind, DeleteAssetRequest, DeployApiRequest, DeployAssetRequest, Deployment,
    ExportAssetRequest, GetAssetRequest, ListAssetDeploymentsRequest, ListAssetsRequest,
    UndeployAssetRequest, asset_service_client::AssetServiceClient,
};

use crate::{
    args::{DeleteArgs, Global, StopArgs, Version},
    commands::client::{
        Kind, KindClient, MESSAGE_BYTES_MAX, PAGE_SIZE, all_pages,
        documents::{self, wire_format},
        idempotency_key,
        impact::{self, Action, Change},
    },
    connection::{self, Cluster},
    failure::Failure,
    output, render,
};

pub(crate) const SHARED_POLICY_GROUP: Kind = Kind {
    aliases: &["shared-policy-groups", "group", "groups", "spg"],
    folder: Some("shared-policy-groups"),
    ..kind(&Assets {
        wire: AssetKind::SharedPolicyGroup,
        model: ModelKind::SharedPolicyGroup,
    })
};

pub(crate) const DICTIONARY: Kind = Kind {
    aliases: &["dictionaries"],
    folder: Some("dictionaries"),
    ..kind(&Assets {
        wire: AssetKind::Dictionary,
        model: ModelKind::Dictionary,
    })
};

pub(crate) const ORGANIZATION: Kind = Kind {
    aliases: &["organizations"],
    folder: Some("organization"),
    ..kind(&Assets {
        wire: AssetKind::Organization,
        model: ModelKind::Organization,
    })
};

const fn kind(assets: &'static Assets) -> Kind {
    Kind {
        completes: true,
        is_deployable: true,
        asset: Some(assets.wire),
        ..Kind::new(assets.model.as_str(), render::ASSET_COLUMNS, assets)
    }
}

/// The assets of one kind.
#[derive(Debug)]
struct Assets {
    wire: AssetKind,
    model: ModelKind,
}

impl Assets {
    fn get_request(&self, global: &Global, asset: String) -> GetAssetRequest {
        GetAssetRequest {
            environment: global.environment.clone(),
            kind: self.wire.into(),
            asset,
        }
    }
}

#[tonic::async_trait(?Send)]
impl KindClient for Assets {
    async fn list(&self, global: &Global) -> Result<Vec<Value>, Failure> {
        let assets = all(global, self.wire).await?;
        Ok(assets.iter().map(render::asset).collect())
    }

    async fn get(&self, global: &Global, name: String) -> Result<Value, Failure> {
        let request = self.get_request(global, name);
        let found = client(global).await?.get_asset(request).await?;
        Ok(render::asset(found.get_ref()))
    }

    async fn delete(&self, global: &Global, args: DeleteArgs) -> Result<(), Failure> {
        let (kind, name) = (args.kind.name, args.name);
        let change = Change::new(Action::Delete, Some(self.wire), &name);
        let shown = change.announce(global).await;
        output::confirm(global, &format!("delete {kind} {name:?}"))?;
        let request = DeleteAssetRequest {
            environment: global.environment.clone(),
            kind: self.wire.into(),
            asset: name.clone(),
            idempotency_key: idempotency_key(),
        };
        let deleted = client(global).await?.delete_asset(request).await?;
        let actual = deleted.get_ref().impact.as_ref();
        shown.update(global, actual);
        render::notices::warn(&deleted.get_ref().notices);
        impact::print_deleted(global, kind, &name, actual)
    }

    async fn export(
        &self,
        global: &Global,
        name: String,
        version: Version,
    ) -> Result<Vec<u8>, Failure> {
        let request = ExportAssetRequest {
            environment: global.environment.clone(),
            kind: self.wire.into(),
            asset: name,
            spelling: wire_format(version.format).into(),
            number: version.number,
        };
        let response = client(global).await?.export_asset(request).await?;
        Ok(response.into_inner().content.to_vec())
    }

    async fn manifests(&self, global: &Global) -> Result<Vec<(String, String)>, Failure> {
        let mut client = client(global).await?;
        let mut manifests = Vec::new();
        for asset in all(global, self.wire).await? {
            let request = self.get_request(global, asset.id);
            let document = client.get_asset(request).await?.into_inner().document;
            let (canonical, info) = (documents::read(&document)?, ExportInfo::default());
            let text = export_asset(self.model, &canonical, DocumentFormat::Native, &info);
            manifests.push((asset.name, text.unwrap_or_default()));
        }
        Ok(manifests)
    }
}

async fn client(global: &Global) -> Result<AssetServiceClient<Cluster>, Failure> {
    let cluster = connection::connect(global).await?;
    Ok(AssetServiceClient::new(cluster).max_decoding_message_size(MESSAGE_BYTES_MAX))
}

/// All assets of a kind, without their documents.
async fn all(global: &Global, kind: AssetKind) -> Result<Vec<Asset>, Failure> {
    let mut client = client(global).await?;
    all_pages(async |page_token| {
        let request = ListAssetsRequest {
            environment: global.environment.clone(),
            kind: kind.into(),
            page_size: PAGE_SIZE,
            page_token,
        };
        let page = client.list_assets(request).await?.into_inner();
        Ok((page.assets, page.next_page_token))
    })
    .await
}

/// Deploys the asset that the field `api` of `request` names.
pub(crate) async fn deploy(
    global: &Global,
    kind: AssetKind,
    request: DeployApiRequest,
) -> Result<Deployment, Failure> {
    let DeployApiRequest {
        environment,
        api: asset,
        label,
        message,
        if_match,
        idempotency_key,
        force,
        skip_rollout,
    } = request;
    let request = DeployAssetRequest {
        environment,
        kind: kind.into(),
        asset,
        label,
        message,
        if_match,
        idempotency_key,
        force,
        skip_rollout,
    };
    let deployed = client(global).await?.deploy_asset(request).await?;
    Ok(deployed.into_inner())
}

pub(crate) async fn undeploy(global: &Global, args: StopArgs) -> Result<(), Failure> {
    let Some(kind) = args.what.kind.asset else {
        return Err(Failure::usage(
            "undeploy requires --kind; use stop or delete for an API",
        ));
    };
    let change = Change::new(Action::Stop, Some(kind), &args.what.name);
    if args.dry_run {
        return change.dry_run(global).await;
    }
    let shown = change.check(global, args.allow_breaking).await?;
    let request = UndeployAssetRequest {
        environment: global.environment.clone(),
        kind: kind.into(),
        asset: args.what.name,
        idempotency_key: idempotency_key(),
    };
    let asset = client(global).await?.undeploy_asset(request).await?;
    let asset = asset.into_inner();
    shown.update(global, asset.impact.as_ref());
    render::notices::warn(&asset.notices);
    let sentence = format!("{} undeployed", asset.name);
    let value = impact::add(global, render::asset(&asset), asset.impact.as_ref());
    output::outcome(global.output, &sentence, &value)
}

pub(crate) async fn history(
    global: &Global,
    kind: AssetKind,
    name: &str,
) -> Result<Vec<Deployment>, Failure> {
    let mut client = client(global).await?;
    all_pages(async |page_token| {
        let request = ListAssetDeploymentsRequest {
            environment: global.environment.clone(),
            kind: kind.into(),
            asset: name.to_owned(),
            page_size: PAGE_SIZE,
            page_token,
        };
        let page = client.list_asset_deployments(request).await?.into_inner();
        Ok((page.deployments, page.next_page_token))
    })
    .await
}
