//! Turns a deployment into the start of a rollout.

use serde_json::{Map, Value, json};
use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_control_distribution::rollouts::Rollout;
use tidegate_control_rights::{ENVIRONMENTS, decode};
use tidegate_model::{
    Api, ApiObject, ErrorCode,
    api::{Plan, SecurityKind},
    rollout::Strategy,
};
use tidegate_proto::admin::v1::RolloutStrategy;
use tidegate_state::{
    Collection as _, EnvironmentId, Op, RolloutSubject, StateReader,
    op::{Deploy, DeployAsset},
    query,
};

use super::subject::Named;

/// The strategy that a request asks for.
#[derive(Clone, Debug)]
pub enum StrategyChoice {
    AllAtOnce,
    /// That of the environment, if it has one.
    Default,
    /// These fields, and the others from that of the environment.
    Requested(RolloutStrategy),
}

impl StrategyChoice {
    /// Returns that of a request which can only skip the default strategy.
    pub fn default_unless(skip_rollout: bool) -> Self {
        if skip_rollout {
            Self::AllAtOnce
        } else {
            Self::Default
        }
    }

    fn strategy(
        &self,
        default: Option<Map<String, Value>>,
    ) -> Result<Option<Strategy>, AdminError> {
        let fields = match self {
            Self::AllAtOnce => None,
            Self::Default => default,
            Self::Requested(requested) => Some(
                default
                    .into_iter()
                    .flatten()
                    .chain(requested_fields(requested))
                    .collect(),
            ),
        };
        let strategy = fields.map(|fields| Strategy::parse(&fields.into()));
        strategy.transpose().map_err(AdminError::Invalid)
    }
}

/// Returns the operations that make `deploy` with the chosen strategy. Only an API that is served before and after it
/// has traffic to protect.
///
/// Fails during a rollout, whose gates the deployment would bypass.
pub fn stage(
    state: &dyn StateReader,
    deploy: Deploy,
    choice: &StrategyChoice,
) -> Result<Vec<Op>, AdminError> {
    let (environment, id) = (&deploy.environment, &deploy.api_id);
    let subject = RolloutSubject::api(id);
    require_no_rollout(state, environment, &subject)?;
    let Some(strategy) = choice.strategy(default_fields(state, environment)?)? else {
        return Ok(vec![deploy.into()]);
    };
    let new: ApiObject<Value> = serde_json::from_slice(&deploy.object)
        .map_err(|error| AdminError::Internal(format!("a new object: {error}")))?;
    let old = lookup::live_object(state, environment, id)?;
    let Some(old) = old.filter(|old| old.started && new.started) else {
        return Ok(vec![deploy.into()]);
    };
    // Later waves would keep the plan open, and a failed gate would reopen it. Other plans close with their subscriptions.
    if let Some(plan) = withdrawn_keyless_plan(&old, &new) {
        if matches!(choice, StrategyChoice::Default) {
            return Ok(vec![deploy.into()]);
        }
        let message = format!(
            "the keyless plan {:?} would stay open until the last wave, and open again if a gate fails: deploy this \
             change with `tidegate deploy --no-waves`",
            plan.name
        );
        return Err(AdminError::precondition(
            ErrorCode::RolloutNotPossible,
            message,
        ));
    }
    let source = "/services/dynamicProperty";
    if old.definition.pointer(source) != new.definition.pointer(source) {
        let message = "services.dynamicProperty has changed, and both versions of a rollout would share the fetched \
                       properties: deploy this change with `tidegate deploy --no-waves`";
        return Err(AdminError::precondition(
            ErrorCode::RolloutNotPossible,
            message,
        ));
    }
    let rollout = Rollout::new(deploy.number, strategy).put_op(environment, &subject);
    let deploy = Deploy {
        is_candidate: true,
        ..deploy
    };
    Ok(vec![deploy.into(), rollout])
}

/// Returns a plan that admits anonymous clients in `old`, but not in `new`.
fn withdrawn_keyless_plan(old: &ApiObject<Value>, new: &ApiObject<Value>) -> Option<Plan> {
    let kept = keyless_plans(new);
    let mut plans = keyless_plans(old).into_iter();
    plans.find(|plan| kept.iter().all(|other| other.id != plan.id))
}

fn keyless_plans(api: &ApiObject<Value>) -> Vec<Plan> {
    let plans = Api::from_canonical(&api.definition)
        .into_iter()
        .flat_map(|api| api.plans);
    plans
        .filter(|plan| {
            plan.security
                .as_ref()
                .is_some_and(|security| security.kind == SecurityKind::KeyLess)
        })
        .collect()
}

/// Like [`stage`], for an asset. The default strategy applies only if it has `sharedResources`.
pub(crate) fn stage_asset(
    state: &dyn StateReader,
    deploy: DeployAsset,
    choice: &StrategyChoice,
) -> Result<Vec<Op>, AdminError> {
    let (environment, subject) = (
        &deploy.environment,
        RolloutSubject::new(deploy.kind(), &deploy.id),
    );
    require_no_rollout(state, environment, &subject)?;
    let default = default_fields(state, environment)?.filter(includes_shared_resources);
    let Some(strategy) = choice.strategy(default)? else {
        return Ok(vec![deploy.into()]);
    };
    let old = deploy.kind().get(state, environment, &deploy.id)?;
    let Some(old) = old.filter(|old| old.value.is_deployed) else {
        return Ok(vec![deploy.into()]);
    };
    if old.value.has_dynamic_values || deploy.has_dynamic_values {
        if matches!(choice, StrategyChoice::Default) {
            return Ok(vec![deploy.into()]);
        }
        let message = "the dictionary is dynamic, and fetched values reach all edges at once: deploy it without --waves";
        return Err(AdminError::precondition(
            ErrorCode::RolloutNotPossible,
            message,
        ));
    }
    let rollout = Rollout::new(deploy.number, strategy).put_op(environment, &subject);
    Ok(vec![
        DeployAsset {
            is_candidate: true,
            ..deploy
        }
        .into(),
        rollout,
    ])
}

fn require_no_rollout(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    subject: &RolloutSubject,
) -> Result<(), AdminError> {
    if query::live(state, environment, &subject.candidate_kind(), &subject.id)?.is_none() {
        return Ok(());
    }
    let named = Named::read(state, environment, subject.clone())?;
    let message = format!(
        "deployment {} of {named} is being rolled out: wait for it, or end it with `tidegate rollout abort`",
        named.deployed_number
    );
    Err(AdminError::precondition(
        ErrorCode::RolloutInProgress,
        message,
    ))
}

/// Returns whether all deployments in an environment, also those of shared resources, roll out in waves by default.
pub fn has_default_strategy(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<bool, AdminError> {
    Ok(default_fields(state, environment)?
        .as_ref()
        .is_some_and(includes_shared_resources))
}

fn includes_shared_resources(strategy: &Map<String, Value>) -> bool {
    strategy.get("sharedResources") == Some(&Value::Bool(true))
}

fn default_fields(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Option<Map<String, Value>>, AdminError> {
    let Some(settings) = ENVIRONMENTS.get(state, EnvironmentId::NONE, environment)? else {
        return Ok(None);
    };
    let settings: Value = decode(&settings.value)?;
    Ok(settings.get("rollout").and_then(Value::as_object).cloned())
}

/// Returns the fields that a request sets, as an environment would have them. Numbers become texts, because JSON has no NaN.
fn requested_fields(requested: &RolloutStrategy) -> impl Iterator<Item = (String, Value)> {
    let fields = [
        (
            "waves",
            json!(Some(&requested.waves).filter(|waves| !waves.is_empty())),
        ),
        (
            "soak",
            json!(requested.soak_seconds.map(|seconds| format!("{seconds}s"))),
        ),
        ("approval", json!(requested.approval)),
        (
            "maxErrorRate",
            json!(requested.max_error_rate.map(|rate| format!("{rate}%"))),
        ),
        (
            "maxP99Ratio",
            json!(requested.max_p99_ratio.map(|ratio| ratio.to_string())),
        ),
        ("minRequests", json!(requested.min_requests)),
        ("allowFailures", json!(requested.allow_failures)),
        ("allowClientErrors", json!(requested.allow_client_errors)),
    ];
    let set = fields.into_iter().filter(|(_, value)| !value.is_null());
    set.map(|(name, value)| (name.to_owned(), value))
}
