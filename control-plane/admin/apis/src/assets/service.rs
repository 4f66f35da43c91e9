//! The gRPC service of assets.

use std::sync::Arc;

use tidegate_control_admin_core::{
    AdminError, Call, Committed, PreparedWrite, Store, WriteCall,
    asset_kinds::{kind_of, stored_kind},
    authorization, await_propagation, environment, masks,
    paging::Page,
    render::notice,
    resource,
    resource::{ResourceRef, ResourceType as _},
    resource_calls::calls,
    traffic::Traffic,
};
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_control_rights::Principal;
use tidegate_proto::admin::v1::{
    Asset, DeleteAssetRequest, DeleteAssetResponse, DeployAssetRequest, Deployment,
    ExportApiResponse, ExportAssetRequest, GetAssetRequest, ListAssetDeploymentsRequest,
    ListAssetsRequest, ListAssetsResponse, ListDeploymentsResponse, RolloutStrategy,
    UndeployAssetRequest, asset_service_server,
};
use tidegate_state::{StateReader, op::WithdrawAsset, query};
use tonic::{Request, Response, Status};

use super::{deploy, kind::Assets, render, rights::may_edit, stored::document_of};
use crate::{
    client_address,
    deployments::{self, StrategyChoice},
};

/// Serves `tidegate.admin.v1.AssetService`.
#[derive(Debug)]
pub struct AssetService {
    store: Store,
    edges: Arc<EdgeDirectory>,
    traffic: Traffic,
}

impl AssetService {
    pub fn new(store: Store, edges: Arc<EdgeDirectory>, traffic: Traffic) -> Self {
        Self {
            store,
            edges,
            traffic,
        }
    }

    /// Deploys the draft, with this strategy or else the default one.
    pub(crate) async fn deploy(
        &self,
        call: &WriteCall,
        body: DeployAssetRequest,
        strategy: Option<RolloutStrategy>,
    ) -> Result<Deployment, AdminError> {
        let asset_ref = ResourceRef::parse(
            &body.environment,
            Assets(kind_of(body.kind())?),
            &body.asset,
        )?;

        let (target, kind) = (asset_ref.clone(), asset_ref.kind.0.manifest_kind());
        let strategy = strategy.map_or(
            StrategyChoice::default_unless(body.skip_rollout),
            StrategyChoice::Requested,
        );
        let prepare = move |state: &dyn StateReader| {
            let stored = asset_ref.find(state)?;
            deploy::deploy_draft(
                state,
                &asset_ref.environment,
                asset_ref.kind.0,
                &stored,
                &body,
                &strategy,
            )
        };
        let committed = self.store.write(call, prepare).await?;
        self.wait_for_edges(&target, &committed).await;
        let impact = self
            .traffic
            .impact(call, &target.environment, &committed)
            .await;
        let number = committed.numbers.first().copied().unwrap_or_default();
        let work = move |state: &dyn StateReader| {
            let stored = target.find(state)?;
            let (environment, kind, record) = (&target.environment, target.kind, &stored.value);
            let deployment = render::deployment(state, environment, kind.0, record, number)?;
            let used = client_address::ClientAddressUse::find(
                state,
                environment,
                kind.name(),
                &record.id,
            )?;
            Ok((deployment, record.id.clone(), used))
        };
        let (mut deployment, id, used) = self.store.read_after(call, &committed, work).await?;
        deployment
            .notices
            .extend(committed.notices.about(kind, &id).map(notice));
        deployment
            .notices
            .extend(client_address::warnings(&self.edges, used).await);
        Ok(Deployment {
            impact,
            ..deployment
        })
    }

    /// Waits briefly for the change to reach the edges, so that a request right after the
    /// deployment sees it.
    async fn wait_for_edges(&self, asset_ref: &ResourceRef<Assets>, committed: &Committed) {
        let (environment, revision) = (&asset_ref.environment, committed.revision);
        await_propagation::all_edges(&self.edges, environment, revision).await;
    }
}

#[tonic::async_trait]
impl asset_service_server::AssetService for AssetService {
    async fn get_asset(
        &self,
        request: Request<GetAssetRequest>,
    ) -> Result<Response<Asset>, Status> {
        let (call, body) = Call::accept(request)?;
        let asset_ref = ResourceRef::parse(
            &body.environment,
            Assets(kind_of(body.kind())?),
            &body.asset,
        )?;
        let read = self
            .store
            .read_as(&call, move |state, principal, _revision| {
                render::asset(state, principal, &asset_ref)
            });
        Ok(Response::new(read.await?))
    }

    async fn list_assets(
        &self,
        request: Request<ListAssetsRequest>,
    ) -> Result<Response<ListAssetsResponse>, Status> {
        let (call, body) = Call::accept(request)?;
        let environment = environment(&body.environment)?;
        let kind = kind_of(body.kind())?;
        let list = ["assets", &environment, kind.as_str()];
        let page = Page::parse(body.page_size, &body.page_token, &list)?;
        let read = self
            .store
            .read_as(&call, move |state, principal, revision| {
                let (found, mut assets) = (
                    resource::list(state, &environment, Assets(kind), &page)?,
                    Vec::new(),
                );
                for stored in &found.items {
                    if authorization::may_list_asset(state, principal, &environment, &stored.value)?
                    {
                        assets.push(render::summary(state, &environment, kind, stored)?);
                    }
                }
                Ok(ListAssetsResponse {
                    revision,
                    assets,
                    next_page_token: page.next(found.next.as_deref()),
                })
            });
        Ok(Response::new(read.await?))
    }

    async fn delete_asset(
        &self,
        request: Request<DeleteAssetRequest>,
    ) -> Result<Response<DeleteAssetResponse>, Status> {
        let (call, body) = WriteCall::accept(request, "DeleteAsset")?;
        let asset_ref = ResourceRef::parse(
            &body.environment,
            Assets(kind_of(body.kind())?),
            &body.asset,
        )?;
        let committed = calls::delete(&self.store, &call, asset_ref.clone()).await?;
        self.wait_for_edges(&asset_ref, &committed).await;
        let notices = committed.notices.all().map(notice).collect();
        let impact = self
            .traffic
            .impact(&call, &asset_ref.environment, &committed)
            .await;
        Ok(Response::new(DeleteAssetResponse { notices, impact }))
    }

    async fn export_asset(
        &self,
        request: Request<ExportAssetRequest>,
    ) -> Result<Response<ExportApiResponse>, Status> {
        let (call, body) = Call::accept(request)?;
        let asset_ref = ResourceRef::parse(
            &body.environment,
            Assets(kind_of(body.kind())?),
            &body.asset,
        )?;
        let read = self
            .store
            .read_as(&call, move |state, principal, _revision| {
                export(state, principal, &asset_ref, &body)
            });
        Ok(Response::new(read.await?))
    }

    async fn deploy_asset(
        &self,
        request: Request<DeployAssetRequest>,
    ) -> Result<Response<Deployment>, Status> {
        let (call, body) = WriteCall::accept(request, "DeployAsset")?;
        Ok(Response::new(self.deploy(&call, body, None).await?))
    }

    async fn undeploy_asset(
        &self,
        request: Request<UndeployAssetRequest>,
    ) -> Result<Response<Asset>, Status> {
        let (call, body) = WriteCall::accept(request, "UndeployAsset")?;
        let asset_ref = ResourceRef::parse(
            &body.environment,
            Assets(kind_of(body.kind())?),
            &body.asset,
        )?;
        let target = asset_ref.clone();
        let prepare = move |state: &dyn StateReader| {
            let stored = asset_ref.find(state)?;
            let mut write = PreparedWrite::default();
            if stored.value.is_deployed {
                let (environment, kind) = (asset_ref.environment.clone(), asset_ref.kind);
                resource::require_revision(&mut write, &environment, kind, &stored);
                let op = WithdrawAsset {
                    environment,
                    kind: stored_kind(kind.0).into(),
                    id: stored.value.id,
                };
                write.ops.push(op.into());
            }
            Ok(write)
        };
        let committed = self.store.write(&call, prepare).await?;
        self.wait_for_edges(&target, &committed).await;
        let impact = self
            .traffic
            .impact(&call, &target.environment, &committed)
            .await;
        let caller = call.identity.clone();
        let work =
            move |state: &dyn StateReader| render::asset(state, &caller.principal(state)?, &target);
        let asset = self.store.read_after(&call, &committed, work).await?;
        let notices = committed.notices.all().map(notice).collect();
        Ok(Response::new(Asset {
            notices,
            impact,
            ..asset
        }))
    }

    async fn list_asset_deployments(
        &self,
        request: Request<ListAssetDeploymentsRequest>,
    ) -> Result<Response<ListDeploymentsResponse>, Status> {
        let (call, body) = Call::accept(request)?;
        let asset_ref = ResourceRef::parse(
            &body.environment,
            Assets(kind_of(body.kind())?),
            &body.asset,
        )?;
        let work = move |state: &dyn StateReader, revision| {
            let stored = asset_ref.find(state)?;
            let owner = stored_kind(asset_ref.kind.0).owner(&stored.value.id);
            let newest = stored
                .value
                .is_deployed
                .then_some(stored.value.deployed_number);
            let history = deployments::History {
                environment: &asset_ref.environment,
                owner: &owner,
                live: newest.unwrap_or_default(),
            };
            deployments::deployments(state, history, body.page_size, &body.page_token, revision)
        };
        let mut listed = self.store.read_with_revision(&call, work).await?;
        deployments::refresh_secret_rejections(
            &self.edges,
            listed.deployments.iter_mut().collect(),
        )
        .await;
        Ok(Response::new(listed))
    }
}

fn export(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    asset_ref: &ResourceRef<Assets>,
    request: &ExportAssetRequest,
) -> Result<ExportApiResponse, AdminError> {
    let stored = asset_ref.find(state)?;
    let mut earlier = match request.number {
        0 => None,
        number => {
            let owner = stored_kind(asset_ref.kind.0).owner(&stored.value.id);
            let deployment = query::deployment(state, &asset_ref.environment, &owner, number)?;
            let missing = || format!("{}/{number}", stored.value.name);
            let deployment =
                deployment.ok_or_else(|| AdminError::not_found("deployment", &missing()))?;
            Some(deployments::historic_document(
                state,
                &deployment.document_hash,
            )?)
        }
    };
    if !may_edit(state, principal, &asset_ref.environment, &stored.value) {
        let mut document = earlier.map_or_else(|| document_of(&stored.value), Ok)?;
        masks::mask(asset_ref.kind.kind(), &mut document);
        earlier = Some(document);
    }
    resource::export(asset_ref.kind, &stored.value, earlier, request.spelling())
}
