//! The gRPC service of assets.

use std::sync::Arc;

use prost::Message as _;
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_model::AssetKind;
use tidegate_proto::admin::v1::{
    self as proto, Asset, DeleteAssetRequest, DeleteAssetResponse, DeployAssetRequest, Deployment,
    ExportApiResponse, ExportAssetRequest, GetAssetRequest, ListAssetDeploymentsRequest,
    ListAssetsRequest, ListAssetsResponse, ListDeploymentsResponse, UndeployAssetRequest,
    asset_service_server,
};
use tidegate_state::{StateReader, op::WithdrawAsset, query};
use tonic::{Request, Response, Status};

use super::{deploy, render, stored_kind};
use crate::{
    Call, Committed, Decision, Fault, Intent, Page, Store,
    apis::{self, Remarks},
    client_address, environment, reach,
    resource::{self, Named, calls},
};

/// Serves `tidegate.admin.v1.AssetService`.
#[derive(Debug)]
pub(crate) struct AssetService {
    store: Store,
    edges: Arc<EdgeDirectory>,
}

impl AssetService {
    pub(crate) fn new(store: Store, edges: Arc<EdgeDirectory>) -> Self {
        Self { store, edges }
    }

    /// Gives the edges a moment, so that who deploys and calls at once meets the change.
    async fn reach(&self, named: &Named<AssetKind>, committed: &Committed) {
        let (environment, revision) = (named.environment.as_str(), committed.revision);
        reach::all_edges(&self.edges, environment, revision).await;
    }
}

#[tonic::async_trait]
impl asset_service_server::AssetService for AssetService {
    async fn get_asset(
        &self,
        request: Request<GetAssetRequest>,
    ) -> Result<Response<Asset>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let named = Named::parse(&body.environment, kind_of(body.kind())?, &body.asset)?;
        let asset = calls::get(&self.store, &call, named, render::asset).await?;
        Ok(Response::new(asset))
    }

    async fn list_assets(
        &self,
        request: Request<ListAssetsRequest>,
    ) -> Result<Response<ListAssetsResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let environment = environment(&body.environment)?;
        let kind = kind_of(body.kind())?;
        let list = ["assets", &environment, kind.as_str()];
        let page = Page::parse(body.page_size, &body.page_token, &list)?;
        let listed =
            calls::list(&self.store, &call, environment, kind, page, render::summary).await?;
        Ok(Response::new(ListAssetsResponse {
            revision: listed.revision,
            assets: listed.items,
            next_page_token: listed.next_page_token,
        }))
    }

    async fn delete_asset(
        &self,
        request: Request<DeleteAssetRequest>,
    ) -> Result<Response<DeleteAssetResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let intent = Intent::new(&call, "DeleteAsset", &body.idempotency_key, &content)?;
        let named = Named::parse(&body.environment, kind_of(body.kind())?, &body.asset)?;
        let committed = calls::delete(&self.store, &call, &intent, named.clone()).await?;
        self.reach(&named, &committed).await;
        Ok(Response::new(DeleteAssetResponse {}))
    }

    async fn export_asset(
        &self,
        request: Request<ExportAssetRequest>,
    ) -> Result<Response<ExportApiResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let named = Named::parse(&body.environment, kind_of(body.kind())?, &body.asset)?;
        let work = move |state: &dyn StateReader| export(state, &named, &body);
        Ok(Response::new(self.store.read(&call, work).await?))
    }

    async fn deploy_asset(
        &self,
        request: Request<DeployAssetRequest>,
    ) -> Result<Response<Deployment>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let intent = Intent::new(&call, "DeployAsset", &body.idempotency_key, &content)?;
        let named = Named::parse(&body.environment, kind_of(body.kind())?, &body.asset)?;
        let remarks = Remarks::parse(&body.label, &body.message)?;
        let target = named.clone();
        let decide = move |state: &dyn StateReader| {
            let (environment, if_match) = (named.environment.as_str(), body.if_match.as_str());
            let stored = named.find(state)?;
            let decision =
                deploy::deploy_draft(state, environment, named.kind, &stored, if_match, &remarks)?;
            Ok(decision)
        };
        let committed = self.store.write(&call, &intent, decide).await?;
        self.reach(&target, &committed).await;
        let number = committed.numbers.first().copied().unwrap_or_default();
        let work = move |state: &dyn StateReader| {
            let stored = target.find(state)?;
            let (environment, kind, record) = (&target.environment, target.kind, &stored.value);
            let deployment = render::deployment(state, environment, kind, record, number)?;
            let used = client_address::Use::find(state, environment, kind.as_str(), &record.id)?;
            Ok((deployment, used))
        };
        let (mut deployment, used) = self.store.read_after(&call, &committed, work).await?;
        deployment
            .notices
            .extend(client_address::warning(&self.edges, used).await);
        Ok(Response::new(deployment))
    }

    async fn undeploy_asset(
        &self,
        request: Request<UndeployAssetRequest>,
    ) -> Result<Response<Asset>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let intent = Intent::new(&call, "UndeployAsset", &body.idempotency_key, &content)?;
        let named = Named::parse(&body.environment, kind_of(body.kind())?, &body.asset)?;
        let target = named.clone();
        let decide = move |state: &dyn StateReader| {
            let stored = named.find(state)?;
            let mut decision = Decision::default();
            if stored.value.is_deployed {
                let (environment, kind) = (named.environment.clone(), named.kind);
                resource::relies_on(&mut decision, &environment, kind, &stored);
                let op = WithdrawAsset {
                    environment,
                    kind: stored_kind(kind).into(),
                    id: stored.value.id,
                };
                decision.ops.push(op.into());
            }
            Ok(decision)
        };
        let committed = self.store.write(&call, &intent, decide).await?;
        self.reach(&target, &committed).await;
        let asset = calls::get_after(&self.store, &call, &committed, target, render::asset).await?;
        Ok(Response::new(asset))
    }

    async fn list_asset_deployments(
        &self,
        request: Request<ListAssetDeploymentsRequest>,
    ) -> Result<Response<ListDeploymentsResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let named = Named::parse(&body.environment, kind_of(body.kind())?, &body.asset)?;
        let work = move |state: &dyn StateReader, revision| {
            let stored = named.find(state)?;
            let owner = stored_kind(named.kind).owner(&stored.value.id);
            let newest = stored
                .value
                .is_deployed
                .then_some(stored.value.deployed_number);
            let history = apis::History {
                environment: &named.environment,
                owner: &owner,
                live: newest.unwrap_or_default(),
            };
            apis::deployments(state, history, body.page_size, &body.page_token, revision)
        };
        Ok(Response::new(
            self.store.read_with_revision(&call, work).await?,
        ))
    }
}

fn export(
    state: &dyn StateReader,
    named: &Named<AssetKind>,
    request: &ExportAssetRequest,
) -> Result<ExportApiResponse, Fault> {
    let stored = named.find(state)?;
    let earlier = match request.number {
        0 => None,
        number => {
            let owner = stored_kind(named.kind).owner(&stored.value.id);
            let deployment = query::deployment(state, &named.environment, &owner, number)?;
            let missing = || format!("{}/{number}", stored.value.name);
            let deployment =
                deployment.ok_or_else(|| Fault::not_found("deployment", &missing()))?;
            Some(apis::historic(state, &deployment.document_hash)?)
        }
    };
    resource::export(named.kind, &stored.value, earlier, request.spelling())
}

fn kind_of(kind: proto::AssetKind) -> Result<AssetKind, Fault> {
    match kind {
        proto::AssetKind::SharedPolicyGroup => Ok(AssetKind::SharedPolicyGroup),
        proto::AssetKind::Dictionary => Ok(AssetKind::Dictionary),
        proto::AssetKind::Organization => Ok(AssetKind::Organization),
        proto::AssetKind::Unspecified => Err(Fault::field("kind", "a kind of asset")),
    }
}
