//! Rollouts: deployments of an API that reach the edges in waves. Gravitee has no such routes.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_proto::admin::v1::{
    self as proto, ListRolloutsRequest, RolloutRequest, StartRolloutRequest,
};
use tidegate_wire::problem::Problem;

use super::{OfApi, Operations, deployments::Event};
use crate::{
    caller::Caller,
    input::{Input, Nothing, Presence, RequestPart},
    operation::Operation,
    paging::{Page, Paging},
    response::{Accepted, Entity, Found},
    timestamp::Timestamp,
};

pub(super) fn operations() -> Operations {
    Ok(vec![
        Operation::new(
            "listRollouts",
            (Method::GET, "/rollouts"),
            "Lists the rollouts of APIs that have not ended",
            list,
        )?,
        Operation::new(
            "startRollout",
            (Method::POST, "/apis/{apiId}/rollout"),
            "Deploys the draft in waves",
            start,
        )?
        .conditional(),
        Operation::new(
            "getRollout",
            (Method::GET, "/apis/{apiId}/rollout"),
            "Shows the newest rollout, with its regions and edges",
            get,
        )?,
        Operation::new(
            "pauseRollout",
            (Method::POST, "/apis/{apiId}/rollout/_pause"),
            "Starts no further wave; the gates still apply",
            pause,
        )?,
        Operation::new(
            "resumeRollout",
            (Method::POST, "/apis/{apiId}/rollout/_resume"),
            "Continues a paused rollout, or approves its wave",
            resume,
        )?,
        Operation::new(
            "promoteRollout",
            (Method::POST, "/apis/{apiId}/rollout/_promote"),
            "Gives all edges the new version now",
            promote,
        )?,
        Operation::new(
            "abortRollout",
            (Method::POST, "/apis/{apiId}/rollout/_abort"),
            "Returns all edges to the old version",
            abort,
        )?,
    ])
}

/// In a request, a missing field has the value of the environment's default strategy.
#[derive(Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
struct RolloutStrategy {
    /// Such as `10%`, `region=eu-west`, `region=eu-west:10%` or `tag=canary`.
    #[schemars(length(max = 20))]
    waves: Vec<String>,
    #[schemars(range(max = 604_800))]
    soak_seconds: Option<u32>,
    /// Whether it pauses between waves.
    approval: Option<bool>,
    /// In percent.
    max_error_rate: Option<f64>,
    max_p99_ratio: Option<f64>,
    #[schemars(range(max = 1_000_000_000))]
    min_requests: Option<u32>,
    allow_failures: Option<bool>,
    allow_client_errors: Option<bool>,
}

/// Copies a strategy to the other of its two types.
macro_rules! strategy {
    ($($type:ident)::+, $from:expr) => {{
        let from = $from;
        $($type)::+ {
            waves: from.waves,
            soak_seconds: from.soak_seconds,
            approval: from.approval,
            max_error_rate: from.max_error_rate,
            max_p99_ratio: from.max_p99_ratio,
            min_requests: from.min_requests,
            allow_failures: from.allow_failures,
            allow_client_errors: from.allow_client_errors,
        }
    }};
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
struct NewRollout {
    strategy: RolloutStrategy,
    /// Shown in the history.
    #[schemars(length(max = 32))]
    deployment_label: String,
    /// Deploys even content that a gate has rolled back.
    force: bool,
}

impl RequestPart for NewRollout {
    const PRESENCE: Presence = Presence::Optional;
}

#[derive(Debug, Deserialize, JsonSchema)]
struct InWave {
    /// Fails unless the rollout is in this wave, so that a second approval does not accept the next one.
    #[schemars(range(max = 20))]
    wave: Option<u32>,
}

impl RequestPart for InWave {}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Rollout {
    api_id: String,
    api_name: String,
    /// Number of the deployment with the new version.
    deployment: u64,
    /// `RUNNING`, `PAUSED`, `COMPLETED` or `ROLLED_BACK`.
    state: &'static str,
    /// Why it is paused or was rolled back.
    reason: String,
    strategy: RolloutStrategy,
    /// Number of waves that have started.
    wave: u32,
    soak_ends_at: Option<Timestamp>,
    updated_at: Timestamp,
    /// Only `getRollout` fills this and `edges`.
    regions: Vec<RolloutRegion>,
    edges: Vec<RolloutEdge>,
}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct RolloutRegion {
    name: String,
    new_traffic: RolloutTraffic,
    old_traffic: RolloutTraffic,
}

/// The requests since the start of the current wave.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct RolloutTraffic {
    requests: u64,
    errors: u64,
    p99_ms: Option<f64>,
}

#[derive(Debug, Serialize, JsonSchema)]
struct RolloutEdge {
    id: String,
    region: String,
    /// The first wave that it is in; 0 for none.
    wave: u32,
    /// `OLD`, `PENDING`, `NEW`, `REJECTING` or `DISCONNECTED`.
    state: &'static str,
    detail: String,
}

impl Entity for Rollout {}

impl From<proto::Rollout> for Rollout {
    fn from(rollout: proto::Rollout) -> Self {
        let state = rollout
            .state()
            .as_str_name()
            .trim_start_matches("ROLLOUT_STATE_");
        let traffic = |traffic: Option<proto::RolloutTraffic>| {
            let proto::RolloutTraffic {
                requests,
                errors,
                p99_ms,
            } = traffic.unwrap_or_default();
            RolloutTraffic {
                requests,
                errors,
                p99_ms,
            }
        };
        let regions = rollout.regions.into_iter().map(|region| RolloutRegion {
            name: region.name,
            new_traffic: traffic(region.new_traffic),
            old_traffic: traffic(region.old_traffic),
        });
        let edges = rollout.edges.into_iter().map(|edge| RolloutEdge {
            state: edge.state().as_str_name().trim_start_matches("STATE_"),
            id: edge.edge_id,
            region: edge.region,
            wave: edge.wave,
            detail: edge.detail,
        });
        Self {
            api_id: rollout.api_id,
            api_name: rollout.api_name,
            deployment: rollout.deployment,
            state,
            reason: rollout.reason,
            strategy: strategy!(RolloutStrategy, rollout.strategy.unwrap_or_default()),
            wave: rollout.wave,
            soak_ends_at: Timestamp::unless_zero(rollout.soak_end_ms),
            updated_at: Timestamp(rollout.updated_ms),
            regions: regions.collect(),
            edges: edges.collect(),
        }
    }
}

async fn list(
    caller: Caller,
    input: Input<Nothing, Paging>,
) -> Result<Found<Page<Rollout>>, Problem> {
    let request = ListRolloutsRequest {
        with_rolled_back: false,
        environment: caller.environment.clone(),
        with_assets: false,
    };
    let (rollouts, total) = input.query.of(caller
        .rollouts()
        .list_rollouts(request)
        .await?
        .into_inner()
        .rollouts);
    let rollouts = rollouts.into_iter().map(Rollout::from).collect();
    Ok(Found(Page::new(&caller, input.query, rollouts, total)))
}

async fn start(
    caller: Caller,
    input: Input<OfApi, Nothing, NewRollout>,
) -> Result<Accepted<Event>, Problem> {
    let request = StartRolloutRequest {
        environment: caller.environment.clone(),
        api: input.path.api_id,
        label: input.body.deployment_label,
        if_match: caller.if_match.clone(),
        idempotency_key: caller.idempotency_key.clone(),
        strategy: Some(strategy!(proto::RolloutStrategy, input.body.strategy)),
        force: input.body.force,
        ..StartRolloutRequest::default()
    };
    Ok(Accepted(Event::of(
        caller.rollouts().start_rollout(request).await?.into_inner(),
    )))
}

fn request(caller: &Caller, path: OfApi, wave: Option<u32>) -> RolloutRequest {
    RolloutRequest {
        environment: caller.environment.clone(),
        api: path.api_id,
        idempotency_key: caller.idempotency_key.clone(),
        wave,
        ..RolloutRequest::default()
    }
}

async fn get(caller: Caller, input: Input<OfApi>) -> Result<Found<Rollout>, Problem> {
    let request = request(&caller, input.path, None);
    Ok(Found(
        caller
            .rollouts()
            .get_rollout(request)
            .await?
            .into_inner()
            .into(),
    ))
}

async fn pause(caller: Caller, input: Input<OfApi, InWave>) -> Result<Found<Rollout>, Problem> {
    let request = request(&caller, input.path, input.query.wave);
    Ok(Found(
        caller
            .rollouts()
            .pause_rollout(request)
            .await?
            .into_inner()
            .into(),
    ))
}

async fn resume(caller: Caller, input: Input<OfApi, InWave>) -> Result<Found<Rollout>, Problem> {
    let request = request(&caller, input.path, input.query.wave);
    Ok(Found(
        caller
            .rollouts()
            .resume_rollout(request)
            .await?
            .into_inner()
            .into(),
    ))
}

async fn promote(caller: Caller, input: Input<OfApi, InWave>) -> Result<Found<Rollout>, Problem> {
    let request = request(&caller, input.path, input.query.wave);
    Ok(Found(
        caller
            .rollouts()
            .promote_rollout(request)
            .await?
            .into_inner()
            .into(),
    ))
}

async fn abort(caller: Caller, input: Input<OfApi, InWave>) -> Result<Found<Rollout>, Problem> {
    let request = request(&caller, input.path, input.query.wave);
    Ok(Found(
        caller
            .rollouts()
            .abort_rollout(request)
            .await?
            .into_inner()
            .into(),
    ))
}
