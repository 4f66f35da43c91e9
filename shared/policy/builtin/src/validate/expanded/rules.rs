//! The rules for one step, which read its policy's declaration.

use std::{
    collections::{HashMap, HashSet},
    ptr,
};

use serde_json::Value;
use tidegate_model::{
    Notice,
    api::{Api, ApiKind, Flow, HTTP_GET, Listener, Qos, Step},
    asset::SharedPolicyGroup,
};
use tidegate_policy::{ApiTypes, BudgetUnit, Phase, Placement, PolicyKind as _};

use super::{
    budgets::missing_price,
    decoding::Decoding,
    grpc_targets::{NEEDS_GRPC, has_only_http1},
    steps::{Owner, PlacedStep, enabled},
    tool_calls::{skipped_for_tools, unprotected_tools},
};
use crate::{
    access::llm_acl::LlmAcl,
    configuration::normalized,
    registry::find,
    routing::shared_policy_group::{PolicyGroups, phase_of},
    transformation::grpc_web::GrpcWeb,
    validate::flows::NEEDS_MCP,
};

/// Limits the work on the steps of groups, which grows with references times steps. The unit is a byte of configuration.
const WORK_MAX: usize = 64 << 20;
const WORK_PER_STEP: usize = 2048;

/// The rules for the steps of one document, which must be checked in their order.
pub(super) struct Rules<'a> {
    api: Option<ApiKind>,
    has_mcp: bool,
    has_lossy_polls: bool,
    /// The MCP path, if the API serves its operations as tools.
    tools_path: Option<String>,
    flows_by_policy: HashMap<&'a str, Vec<&'a Flow>>,
    pub(super) decoding: Decoding,
    /// What a budget of money needs from the API's models.
    missing_price: Option<String>,
    /// Whether a step makes gRPC calls that no endpoint can take.
    lacks_grpc_target: bool,
    work: usize,
}

/// What is wrong with one step.
#[derive(Default)]
pub(super) struct StepFindings {
    /// What is expected instead, if the step cannot work in its place.
    pub(super) unmet: Option<String>,
    pub(super) notices: Vec<Notice>,
}

impl<'a> Rules<'a> {
    pub(super) fn new(
        api: Option<&Api>,
        steps: &[PlacedStep<'a>],
        groups: &'a dyn PolicyGroups,
    ) -> Self {
        let mut flows_by_policy: HashMap<&str, Vec<&Flow>> = HashMap::new();
        let mut seen = HashSet::new();
        for placed in steps {
            let Some((flow, _)) = placed.flow else {
                continue;
            };
            let group = placed
                .step
                .shared_policy_group()
                .filter(|name| seen.insert((ptr::from_ref(flow), *name)))
                .and_then(|name| groups.find(name));
            let of_group = group.into_iter().flat_map(|group| enabled(&group.steps));
            for step in of_group.map(|(_, step)| step).chain([placed.step]) {
                let flows = flows_by_policy.entry(step.policy.as_str()).or_default();
                if !flows.last().is_some_and(|last| ptr::eq(*last, flow)) {
                    flows.push(flow);
                }
            }
        }
        let listeners = api.into_iter().flat_map(|api| &api.listeners);
        let mcp = api.and_then(Api::mcp);
        let mut references = steps
            .iter()
            .filter_map(|placed| placed.step.shared_policy_group());
        let may_exclude_models = flows_by_policy.contains_key(LlmAcl::NAME)
            || references.any(|name| groups.find(name).is_none());
        let lacks_grpc_target =
            flows_by_policy.contains_key(GrpcWeb::NAME) && api.is_some_and(has_only_http1);
        Self {
            api: api.map(|api| api.kind),
            has_mcp: mcp.is_some(),
            has_lossy_polls: listeners
                .flat_map(Listener::entrypoints)
                .any(|entrypoint| entrypoint.kind == HTTP_GET && entrypoint.qos == Qos::None),
            tools_path: mcp
                .and_then(Result::ok)
                .filter(|mcp| !mcp.tools.is_empty() && !mcp.path.is_empty())
                .map(|mcp| mcp.path),
            flows_by_policy,
            decoding: Decoding::new(api),
            missing_price: api.and_then(|api| missing_price(api, may_exclude_models)),
            lacks_grpc_target,
            work: 0,
        }
    }

    /// Counts the work on a step of a group.
    pub(super) fn charge(&mut self, step: &Step) {
        let conditions = step.condition.iter().chain(&step.message_condition);
        self.work += WORK_PER_STEP
            + step.configuration.to_string().len()
            + conditions.map(String::len).sum::<usize>()
            + self
                .flows_by_policy
                .get(step.policy.as_str())
                .map_or(0, Vec::len);
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.work > WORK_MAX
    }

    pub(super) fn check(&mut self, placed: &PlacedStep<'_>) -> StepFindings {
        let mut found = StepFindings::default();
        let Some(policy) = find(&placed.step.policy) else {
            return found;
        };
        let declaration = policy.declaration();
        let runs = declaration.phases.contains(&placed.phase);
        let wrong_type = self.wrong_type(declaration.api_types, runs);
        if wrong_type.is_some() || !runs {
            found.unmet = wrong_type
                .filter(|_| !takes_any_type(placed))
                .map(str::to_owned);
            return found;
        }
        let placement = self.placement(placed);
        let configuration = normalized(&placed.step.configuration).unwrap_or_default();
        let report = policy.check(&configuration, &placement);
        found.unmet = report.unmet.map(str::to_owned);
        found.notices = report.notices;
        for notice in &mut found.notices {
            notice.path = format!("{}.{}", placed.path, notice.path);
        }
        found
            .notices
            .extend(self.decoding.ambiguous_registry(placed));
        if report.needs_only_registry {
            found.notices.extend(self.decoding.unnamed_registry(placed));
        }
        if let Some(part) = report.decodes {
            self.decoding.add(placed, part);
        }
        if report
            .budget
            .is_some_and(|budget| budget.unit == BudgetUnit::Money)
        {
            found.unmet = found.unmet.or_else(|| self.missing_price.clone());
        }
        // The organisation's step is meant for those of its APIs that speak gRPC.
        if self.lacks_grpc_target && policy.name() == GrpcWeb::NAME && !takes_any_type(placed) {
            found.unmet.get_or_insert_with(|| NEEDS_GRPC.to_owned());
        }
        self.check_tool_calls(placed, &configuration, &mut found);
        found
    }

    fn check_tool_calls(
        &self,
        placed: &PlacedStep<'_>,
        configuration: &Value,
        found: &mut StepFindings,
    ) {
        let Some(path) = &self.tools_path else {
            return;
        };
        let Some(notice) = skipped_for_tools(placed, configuration, path) else {
            return;
        };
        // A step of the same policy in another flow may be the one for tool calls.
        let flows = self.flows_by_policy.get(placed.step.policy.as_str());
        let can_block = placed.owner == Owner::Api && flows.is_none_or(|flows| flows.len() == 1);
        match unprotected_tools(placed, configuration, path).filter(|_| can_block) {
            Some(expected) if found.unmet.is_none() => found.unmet = Some(expected),
            _ => found.notices.push(notice),
        }
    }

    fn placement<'p>(&'p self, placed: &'p PlacedStep<'_>) -> Placement<'p> {
        let flows = self.flows_by_policy.get(placed.step.policy.as_str());
        Placement {
            api: self.api,
            flow: placed.flow.as_ref().map(|(flow, _)| *flow),
            mode: placed.mode,
            phase: Some(placed.phase),
            condition: placed.step.condition.as_deref().unwrap_or_default(),
            message_condition: placed.step.message_condition.as_deref().unwrap_or_default(),
            flows_of_policy: flows.map(Vec::as_slice).unwrap_or_default(),
            keys_may_have_schemas: self.decoding.keys_may_have_schemas(placed),
            has_lossy_polls: self.has_lossy_polls,
        }
    }

    /// Returns what is expected instead of a policy that is for other APIs. No edge can compile a step of another protocol,
    /// even if it would not run in its phase.
    fn wrong_type(&self, types: ApiTypes, runs: bool) -> Option<&'static str> {
        match (types, self.api?) {
            (ApiTypes::All, _) | (ApiTypes::Kafka, ApiKind::Native) => None,
            (ApiTypes::KafkaAndMessage, ApiKind::Native | ApiKind::Message) => None,
            (ApiTypes::KafkaAndMessage, _) => {
                Some("a policy for HTTP: this one is for Kafka APIs and message APIs")
            }
            (ApiTypes::Kafka, _) => Some("a policy for HTTP: this one is for native Kafka APIs"),
            (_, ApiKind::Native) => Some("a policy for native Kafka APIs"),
            (ApiTypes::Http, _)
            | (ApiTypes::Llm, ApiKind::LlmProxy)
            | (ApiTypes::Message, ApiKind::Message) => None,
            (ApiTypes::Message, _) => runs.then_some("an API of type message"),
            (ApiTypes::Llm, _) => runs.then_some("an API of type llm-proxy"),
            (ApiTypes::Mcp, _) => (runs && !self.has_mcp).then_some(NEEDS_MCP),
        }
    }
}

/// Returns what is expected instead of a group that is made for other APIs or another phase.
pub(super) fn wrong_group(group: &SharedPolicyGroup, api: ApiKind, phase: Phase) -> Option<String> {
    let name = &group.name;
    if group.api_kind != api && !(group.api_kind.is_proxy() && api.is_proxy()) {
        let (required, actual) = (api.as_str(), group.api_kind.as_str());
        return Some(format!(
            "a shared policy group for APIs of type {required}: {name:?} is for type {actual}"
        ));
    }
    let (required, actual) = (phase.flow_field(), group.phase.as_str());
    (phase_of(group.phase) != phase).then(|| {
        format!("a shared policy group of the phase {required}: {name:?} is of the phase {actual}")
    })
}

/// The organisation's flows are for APIs of all types, and a step passes the requests of other types.
/// In `entrypointConnect`, `undeployable` reports a step for another type.
fn takes_any_type(placed: &PlacedStep<'_>) -> bool {
    placed.owner == Owner::Organization || placed.phase == Phase::EntrypointConnect
}
