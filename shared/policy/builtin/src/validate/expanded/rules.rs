//! The rules for one step, which read its policy's declaration.

use std::{
    collections::{HashMap, HashSet},
    ptr,
};

use tidegate_model::{
    Notice, NoticeCode,
    api::{Api, ApiKind, Flow, HTTP_GET, Listener, Qos, Step},
    asset::SharedPolicyGroup,
};
use tidegate_policy::{ApiTypes, CallerUse, Phase, Placement, Protection};

use super::{
    budgets::ModelGaps,
    conditions::failing_step_conditions,
    decoding::Decoding,
    steps::{Owner, PlacedStep, enabled},
    tool_calls::skipped_for_tools,
};
use crate::{
    configuration::normalized,
    registry::find,
    routing::shared_policy_group::{PolicyGroups, phase_of},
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
    /// Whether an earlier step may have authenticated a user.
    has_user: bool,
    pub(super) decoding: Decoding,
    model_gaps: Option<ModelGaps>,
    work: usize,
}

/// What is wrong with one step.
#[derive(Default)]
pub(super) struct StepFindings {
    /// What is expected instead, if the step cannot work in its place.
    pub(super) unmet: Option<&'static str>,
    pub(super) notices: Vec<Notice>,
    /// Whether skipping the step would open the API.
    pub(super) is_protective: bool,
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
            has_user: false,
            decoding: Decoding::new(api),
            model_gaps: api.and_then(ModelGaps::of),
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
            found.unmet = wrong_type.filter(|_| !takes_any_type(placed));
            return found;
        }
        let placement = self.placement(placed);
        let configuration = normalized(&placed.step.configuration).unwrap_or_default();
        let report = policy.check(&configuration, &placement);
        (found.unmet, found.notices) = (report.unmet, report.notices);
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
        if let (Some(budget), Some(gaps)) = (report.budget, &self.model_gaps) {
            found.notices.extend(gaps.notices(budget, &placed.path));
        }
        if let Some(path) = &self.tools_path {
            found
                .notices
                .extend(skipped_for_tools(placed, &configuration, path));
        }
        if placed.owner == Owner::Organization && placed.phase == Phase::Request {
            found
                .notices
                .extend(self.unknown_caller(placed, report.caller));
            self.has_user |= matches!(
                report.caller,
                CallerUse::Establishes | CallerUse::EstablishesUnnamed
            ) || declaration.protection == Protection::Custom;
        }
        // A Kafka step is never skipped because its condition fails.
        found.is_protective = report.protection.is_protective()
            && !matches!(
                (declaration.api_types, self.api),
                (ApiTypes::Kafka, _) | (_, Some(ApiKind::Native))
            );
        if found.is_protective {
            found.notices.extend(failing_step_conditions(placed));
        }
        found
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

    /// Warns of a step that needs the caller, and runs before the plans.
    fn unknown_caller(&self, placed: &PlacedStep<'_>, caller: CallerUse) -> Option<Notice> {
        let (step, path) = (placed.step, &placed.path);
        let notice = |consequence| {
            let message =
                format!("no caller is known in the organisation's flows, so {consequence}");
            Notice::new(NoticeCode::UnknownCaller, path, message)
        };
        let expressions =
            step.configuration.to_string() + step.condition.as_deref().unwrap_or_default();
        let values_of_plans = [
            "#subscription",
            "attributes['application']",
            "attributes['plan']",
            "attributes['user-id']",
        ];
        match caller {
            CallerUse::NeedsSubscription => Some(
                notice("all subscriptions of an API share one counter")
                    .with_remedy("Move the step to a plan or an API, or give its counter a `key`."),
            ),
            CallerUse::NeedsUser if !self.has_user => {
                Some(notice("the step rejects every request"))
            }
            _ if values_of_plans
                .iter()
                .any(|name| expressions.contains(name)) =>
            {
                Some(notice(
                    "the step's expressions see no plan, subscription or application",
                ))
            }
            _ => None,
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
