//! Compiles and runs the `llm-acl` policy.

use std::sync::Arc;

use tidegate_model::api::{Flow, FlowMode, Selector};
use tidegate_policy::{
    AiCall, ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Declaration, Exchange, InlinePolicy, Outcome, Phase, PolicyKind, Protection, Requirements,
};

use super::config::LlmAclConfig;
use crate::{configuration, limits::token_ratelimit::check_routes};

/// The `llm-acl` policy.
#[derive(Debug)]
pub struct LlmAcl;

impl PolicyKind for LlmAcl {
    const NAME: &'static str = "llm-acl";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Llm,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::Access,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Placement(|_, placement, report| {
        check_routes(placement, report)
    })];
    type Config = LlmAclConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        Ok(Compiled::inline(
            Models(config.models.into()),
            Requirements::NONE,
        ))
    }
}

/// The edge applies the list when it calls a model, because later steps may change the request.
struct Models(Arc<[String]>);

impl InlinePolicy for Models {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        // The organisation's flows also run for other APIs.
        if let Some(AiCall::Llm(call)) = exchange.ai.as_deref_mut() {
            call.allowed_models.push(Arc::clone(&self.0));
        }
        Outcome::Continue
    }
}

/// Returns the list of each `llm-acl` step that depends on no condition, path or method. A model must be in all of them.
#[must_use]
pub fn allowed_models(flows: &[Flow]) -> Vec<Vec<String>> {
    flows
        .iter()
        .filter(|flow| flow.enabled && flow.selectors.iter().all(Selector::takes_all_requests))
        .flat_map(|flow| &flow.request)
        .filter(|step| step.enabled && step.policy == LlmAcl::NAME)
        .filter(|step| {
            step.condition
                .as_deref()
                .is_none_or(|text| text.trim().is_empty())
        })
        .filter_map(|step| configuration::read::<LlmAclConfig>(&step.configuration).ok())
        .map(|config| config.models)
        .collect()
}

/// What the flows of one plan, API or organisation say about models, without a request.
#[derive(Debug)]
pub struct ModelLists {
    mode: FlowMode,
    unconditional: Vec<Vec<String>>,
    /// All lists of each flow that can run.
    by_flow: Vec<Vec<Vec<String>>>,
}

impl ModelLists {
    /// Reads the `llm-acl` steps.
    #[must_use]
    pub fn of(flows: &[Flow], mode: FlowMode) -> Self {
        let lists = |flow: &Flow| -> Vec<Vec<String>> {
            flow.request
                .iter()
                .filter(|step| step.enabled && step.policy == LlmAcl::NAME)
                .filter_map(|step| configuration::read::<LlmAclConfig>(&step.configuration).ok())
                .map(|config| config.models)
                .collect()
        };
        let running = flows.iter().filter(|flow| {
            flow.enabled && (mode == FlowMode::Default || flow.http_selector().is_some())
        });
        Self {
            mode,
            unconditional: allowed_models(flows),
            by_flow: running.map(lists).collect(),
        }
    }

    /// Whether they deny every call of the model that has these names.
    #[must_use]
    pub fn always_deny(&self, names: &[String]) -> bool {
        denies(&self.unconditional, names)
            && (self.mode == FlowMode::Default
                || self.by_flow.iter().all(|lists| denies(lists, names)))
    }

    /// Whether they can deny a call of the model that has these names.
    #[must_use]
    pub fn may_deny(&self, names: &[String]) -> bool {
        self.by_flow.iter().any(|lists| denies(lists, names))
    }
}

fn denies(lists: &[Vec<String>], names: &[String]) -> bool {
    lists
        .iter()
        .any(|list| !list.iter().any(|name| names.contains(name)))
}
