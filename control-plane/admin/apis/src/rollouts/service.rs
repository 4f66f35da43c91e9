//! The `RolloutService` handlers.

use std::sync::Arc;

use tidegate_control_admin_core::{
    AdminError, Call, PreparedWrite, Store, WriteCall, asset_kinds::kind_of, authorization,
    environment, impact::Assessment, lookup,
};
use tidegate_control_distribution::{
    edges::EdgeDirectory,
    rollouts::{Change, Figures, Rollout, Status as RolloutStatus},
};
use tidegate_model::{ErrorCode, access::Permission};
use tidegate_proto::admin::v1::{
    self as proto, DeployApiRequest, DeployAssetRequest, Deployment, ListRolloutsRequest,
    ListRolloutsResponse, RolloutRequest, StartRolloutRequest, rollout_service_server,
};
use tidegate_state::{Collection as _, EnvironmentId, StateReader};
use tokio::time::timeout_at;
use tonic::{Request, Response, Status};

use super::{
    observe::{EdgeList, Observed},
    render,
};
use crate::{
    apis::ApiService,
    assets::AssetService,
    deployments::{Named, StrategyChoice},
    impact::return_to_old_version,
};

/// Serves `tidegate.admin.v1.RolloutService`.
#[derive(Debug)]
pub struct RolloutService {
    pub store: Store,
    pub edges: Arc<EdgeDirectory>,
    pub apis: Arc<ApiService>,
    pub assets: AssetService,
}

impl RolloutService {
    /// Changes a rollout that has not ended. `next` also gets the name of the caller.
    async fn change(
        &self,
        request: Request<RolloutRequest>,
        method: &str,
        next: fn(&Rollout, &str) -> Rollout,
    ) -> Result<Response<proto::Rollout>, Status> {
        let (call, body) = WriteCall::accept(request, method)?;
        let environment = environment(&body.environment)?;
        let (target, asked) = (environment.clone(), body.clone());
        let actor = call.actor();
        let prepare = move |state: &dyn StateReader| {
            let (named, Observed { stored, .. }) = find(state, &target, &asked)?;
            if stored.value.status.is_finished() {
                let number = stored.value.deployment;
                let message =
                    format!("the rollout of deployment {number} of {named} is not in progress");
                return Err(AdminError::precondition(
                    ErrorCode::RolloutFinished,
                    message,
                ));
            }
            if let Some(wave) = body
                .wave
                .filter(|wave| *wave as usize != stored.value.waves.len())
            {
                let message = format!(
                    "the rollout of {named} is in {}, not in wave {wave}",
                    stored.value.describe_wave()
                );
                return Err(AdminError::precondition(
                    ErrorCode::RolloutInOtherWave,
                    message,
                ));
            }
            let next = next(&stored.value, &actor);
            if next == stored.value {
                return Ok(PreparedWrite::default());
            }
            let subject = &named.subject;
            let mut write =
                PreparedWrite::from(Change::new(state, &target, subject, &stored, &next)?);
            if matches!(next.status, RolloutStatus::RolledBack { .. }) {
                let old = return_to_old_version(state, &target, subject, next.deployment)?;
                write.impact.assumed.extend(old);
            }
            Ok(write)
        };
        let committed = self.store.write(&call, prepare).await?;
        let work = move |state: &dyn StateReader| {
            let (named, observed) = find(state, &environment, &body)?;
            Ok(render::summary(&named, &observed.stored))
        };
        let mut rollout = self.store.read_after(&call, &committed, work).await?;
        rollout.impact = committed
            .notices
            .impacts
            .values()
            .next()
            .map(Assessment::render);
        Ok(Response::new(rollout))
    }

    async fn details(
        &self,
        call: &Call,
        request: RolloutRequest,
    ) -> Result<proto::Rollout, AdminError> {
        let environment = environment(&request.environment)?;
        let work = move |state: &dyn StateReader| {
            let (named, observed) = find(state, &environment, &request)?;
            let figures =
                Figures::read(state, &environment, &named.subject, &observed.stored.value)?;
            Ok((named, observed, figures))
        };
        let (named, observed, mut figures) = self.store.read(call, work).await?;
        let rollout = &observed.stored.value;
        let is_rolled_back = matches!(rollout.status, RolloutStatus::RolledBack { .. });
        if named.deployed_number > rollout.deployment + u64::from(is_rolled_back) {
            // Edges run neither of its versions any more.
            return Ok(render::details(&named, &observed.stored, &[], &figures));
        }
        let mut edges = EdgeList::fetch(&self.edges).await;
        let assign = move |state: &dyn StateReader| {
            let mut rollouts = [observed];
            edges.add_unlisted(state)?;
            edges.assign(state, &mut rollouts)?;
            Ok((edges, rollouts))
        };
        let (edges, [mut observed]) = self.store.read_local(call, assign).await?;
        if !observed.stored.value.status.is_finished() {
            edges.count_traffic(&self.edges, vec![&mut observed]).await;
            figures = Figures::of(&observed.stored.value, &observed.edges);
        }
        Ok(render::details(
            &named,
            &observed.stored,
            &observed.edges,
            &figures,
        ))
    }
}

#[tonic::async_trait]
impl rollout_service_server::RolloutService for RolloutService {
    async fn start_rollout(
        &self,
        request: Request<StartRolloutRequest>,
    ) -> Result<Response<Deployment>, Status> {
        let (call, body) = WriteCall::accept(request, "StartRollout")?;
        let environment = environment(&body.environment)?;
        let asset = kind_of(body.asset_kind()).ok();
        let StartRolloutRequest {
            label,
            message,
            if_match,
            force,
            strategy,
            ..
        } = body;
        let strategy = strategy.unwrap_or_default();
        let deployment = if asset.is_some() {
            let deploy = DeployAssetRequest {
                environment: environment.to_string(),
                kind: body.asset_kind,
                asset: body.asset,
                label,
                message,
                if_match,
                force,
                ..DeployAssetRequest::default()
            };
            self.assets.deploy(&call, deploy, Some(strategy)).await?
        } else {
            let deploy = DeployApiRequest {
                environment: environment.to_string(),
                api: body.api,
                label,
                message,
                if_match,
                force,
                ..DeployApiRequest::default()
            };
            self.apis
                .deploy(&call, deploy, StrategyChoice::Requested(strategy))
                .await?
                .into_inner()
        };
        Ok(Response::new(deployment))
    }

    async fn get_rollout(
        &self,
        request: Request<RolloutRequest>,
    ) -> Result<Response<proto::Rollout>, Status> {
        let (call, body) = Call::accept(request)?;
        let details = self.details(&call, body);
        let details = timeout_at(call.deadline.at(), details).await;
        Ok(Response::new(details.unwrap_or(Err(AdminError::Deadline))?))
    }

    async fn list_rollouts(
        &self,
        request: Request<ListRolloutsRequest>,
    ) -> Result<Response<ListRolloutsResponse>, Status> {
        let (call, body) = Call::accept(request)?;
        let environment = environment(&body.environment)?;
        let read = self
            .store
            .read_as(&call, move |state, principal, revision| {
                lookup::environment(state, &environment)?;
                let visible = principal.visible_apis(&environment, Permission::Definition)?;
                let mut rollouts = Vec::new();
                let active = Observed::read_active(state, &environment)?.into_iter();
                let mut listed: Vec<_> = active
                    .map(|observed| (observed.subject, observed.stored))
                    .collect();
                if body.with_rolled_back {
                    listed.extend(super::rolled_back::read(state, &environment)?);
                }
                for (subject, stored) in listed {
                    let is_visible = match subject.asset {
                        None => visible.contains(&subject.id),
                        Some(kind) => match kind
                            .get(state, &environment, &subject.id)?
                            .filter(|_| body.with_assets)
                        {
                            Some(asset) => authorization::may_read_asset(
                                state,
                                principal,
                                &environment,
                                &asset.value,
                            )?,
                            None => false,
                        },
                    };
                    if is_visible {
                        rollouts.push(render::summary(
                            &Named::read(state, &environment, subject)?,
                            &stored,
                        ));
                    }
                }
                rollouts.sort_by(|a, b| a.api_name.cmp(&b.api_name));
                Ok(ListRolloutsResponse { rollouts, revision })
            });
        Ok(Response::new(read.await?))
    }

    async fn pause_rollout(
        &self,
        request: Request<RolloutRequest>,
    ) -> Result<Response<proto::Rollout>, Status> {
        let pause = |rollout: &Rollout, actor: &str| match rollout.status {
            RolloutStatus::Running => rollout.with_status(RolloutStatus::Paused {
                reason: format!("{actor} has paused it"),
                needs_acceptance: false,
            }),
            _ => rollout.clone(),
        };
        self.change(request, "PauseRollout", pause).await
    }

    async fn resume_rollout(
        &self,
        request: Request<RolloutRequest>,
    ) -> Result<Response<proto::Rollout>, Status> {
        self.change(request, "ResumeRollout", |rollout, _| rollout.resumed())
            .await
    }

    async fn abort_rollout(
        &self,
        request: Request<RolloutRequest>,
    ) -> Result<Response<proto::Rollout>, Status> {
        let abort = |rollout: &Rollout, actor: &str| {
            let reason = format!("{actor} has aborted it in {}", rollout.describe_wave());
            rollout.with_status(RolloutStatus::rolled_back(&reason))
        };
        self.change(request, "AbortRollout", abort).await
    }

    async fn promote_rollout(
        &self,
        request: Request<RolloutRequest>,
    ) -> Result<Response<proto::Rollout>, Status> {
        let promote = |rollout: &Rollout, _: &str| rollout.with_status(RolloutStatus::Completed);
        self.change(request, "PromoteRollout", promote).await
    }
}

fn find(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    request: &RolloutRequest,
) -> Result<(Named, Observed), AdminError> {
    let (kind, name, missing) = match kind_of(request.asset_kind()) {
        Ok(kind) => (Some(kind), &request.asset, "rollout of"),
        Err(_no_asset) => (None, &request.api, "rollout of API"),
    };
    let named = Named::find(state, environment, kind, name)?;
    let observed = Observed::read(state, environment, &named.subject)?;
    let observed = observed.ok_or_else(|| AdminError::not_found(missing, &named.name))?;
    Ok((named, observed))
}
