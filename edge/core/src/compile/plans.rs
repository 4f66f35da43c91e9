//! Compiles the plans of an API.

use std::sync::Arc;

use tidegate_model::{
    ApiObject,
    api::{Api, Plan, PlanMode, SecurityKind},
};
use tidegate_policies::access::{
    api_key::ApiKeyConfig,
    jwt::{JwtConfig, JwtVerifier},
    oauth2::{OAuth2Config, OAuth2Verifier},
};
use tidegate_policy::{ApiInfo, PlanInfo};

use super::{
    ApiContext,
    flows::{FlowContext, compile_flows, condition},
    rejection::{ApiRejection, rejection},
    shared::{SharedResources, overlaid},
};
use crate::{
    flow::FlowMode,
    node::NodeInfo,
    plan::{ApiKeyLocation, CompiledPlan, PushPlan, Security, SecurityChain},
    traffic::Traffic,
};

/// The protocol-independent part of a compiled API.
#[derive(Debug)]
pub struct AccessConfig {
    /// API metadata for expressions, policies and logs.
    pub info: Arc<ApiInfo>,
    /// Its plans.
    pub security: SecurityChain,
}

/// Compiles the part that APIs of other protocols share with HTTP APIs; `None` without a plan for
/// this edge.
pub(super) fn compile_access_config(
    object: &ApiObject,
    api: &Api,
    node: &NodeInfo,
    shared: &SharedResources,
) -> Result<Option<AccessConfig>, ApiRejection> {
    let ctx = ApiContext::new(object, api, node, shared, None);
    if !ctx.has_served_plan() {
        return Ok(None);
    }
    let info = ctx.metadata()?;
    let plans = ctx.plans(FlowMode::Default)?;
    Ok(Some(AccessConfig {
        info: overlaid(&info, &ctx.dynamic_property_keys(), shared),
        security: SecurityChain::new(plans),
    }))
}

/// Whether a plan has this mode, and this edge serves it.
pub(super) fn is_served(plan: &Plan, mode: PlanMode, node: &NodeInfo) -> bool {
    plan.status.is_served() && plan.mode == mode && node.tags.accepts_plan(&plan.tags)
}

pub(super) fn compile_plans(
    plans: &[Plan],
    mode: FlowMode,
    node: &NodeInfo,
    ctx: &FlowContext<'_>,
) -> Result<Vec<CompiledPlan>, ApiRejection> {
    let served = plans.iter().enumerate();
    let served = served.filter(|(_, plan)| is_served(plan, PlanMode::Standard, node));
    let compiled = served.map(|(index, plan)| {
        let path = format!("plans[{index}]");
        compile_plan(plan, &path, mode, &node.keys, ctx)
    });
    compiled.collect()
}

pub(super) fn compile_push_plans(
    plans: &[Plan],
    mode: FlowMode,
    node: &NodeInfo,
    ctx: &FlowContext<'_>,
) -> Result<Box<[PushPlan]>, ApiRejection> {
    let served = plans
        .iter()
        .enumerate()
        .filter(|(_, plan)| is_served(plan, PlanMode::Push, node));
    let compiled = served.map(|(index, plan)| {
        Ok(PushPlan {
            info: plan_info(plan),
            flows: compile_flows(&plan.flows, &format!("plans[{index}].flows"), mode, ctx)?,
        })
    });
    compiled.collect()
}

fn plan_info(plan: &Plan) -> Arc<PlanInfo> {
    Arc::new(PlanInfo {
        id: plan.id.as_str().into(),
        name: plan.name.as_str().into(),
    })
}

fn compile_plan(
    plan: &Plan,
    path: &str,
    mode: FlowMode,
    keys: &ApiKeyLocation,
    ctx: &FlowContext<'_>,
) -> Result<CompiledPlan, ApiRejection> {
    let location = format!("{path}.security");
    let security = match &plan.security {
        Some(security) => match security.kind {
            SecurityKind::KeyLess => Security::KeyLess,
            SecurityKind::ApiKey => {
                let config = ApiKeyConfig::parse(&security.configuration)
                    .map_err(|error| rejection(&location, &error))?;
                let keys = keys.for_plan(&config);
                Security::ApiKey(keys.map_err(|error| rejection(&location, &error))?)
            }
            SecurityKind::Jwt => {
                let verifier = JwtConfig::parse(&security.configuration)
                    .and_then(|config| JwtVerifier::compile(&config));
                Security::Jwt(Box::new(
                    verifier.map_err(|error| rejection(&location, &error))?,
                ))
            }
            SecurityKind::OAuth2 => {
                let verifier = OAuth2Config::parse(&security.configuration)
                    .and_then(|config| OAuth2Verifier::compile(&config));
                Security::OAuth2(Box::new(
                    verifier.map_err(|error| rejection(&location, &error))?,
                ))
            }
            SecurityKind::Mtls => Security::Mtls,
        },
        None => return Err(rejection(&location, &"a standard plan needs security")),
    };
    let selection_rule = match plan.selection_rule.as_deref().map(str::trim) {
        None | Some("") => None,
        Some(rule) => {
            let mut rule = condition(rule, &format!("{path}.selectionRule"))?;
            rule.effect = tidegate_expression::ConditionEffect::Admits;
            if plan.condition_mode == tidegate_model::api::ConditionMode::Safe {
                rule.missing_values = tidegate_expression::MissingValues::TestsAreUnknown;
                rule.fails_closed = true;
            }
            Some(rule.strict(plan.on_expression_error.fails()))
        }
    };
    Ok(CompiledPlan {
        info: plan_info(plan),
        security,
        paths: plan.restricted_paths().cloned(),
        except_paths: plan.except_paths.clone(),
        selection_rule,
        flows: compile_flows(&plan.flows, &format!("{path}.flows"), mode, ctx)?,
        traffic: Traffic::default(),
    })
}
