//! The rules for one step, which read its policy's declaration.

use std::{
    collections::{HashMap, HashSet},
    ptr,
};

use tidegate_expression::UnguardedValues;
use tidegate_model::{
    Notice, NoticeCode,
    api::{Api, ApiKind, Flow, Selector, Step},
    asset::SharedPolicyGroup,
};
use tidegate_policy::{ApiTypes, CallerUse, Phase, Placement, Protection};

use super::steps::{Owner, PlacedStep, enabled};
use crate::{
    configuration::normalized,
    registry::find,
    routing::shared_policy_group::{PolicyGroups, phase_of},
    validate::flows::NEEDS_MCP,
};

/// The longest condition that a remedy repeats.
const QUOTED_BYTES_MAX: usize = 200;

/// Limits the work on the steps of groups, which grows with references times steps. The unit is a byte of configuration.
const WORK_MAX: usize = 64 << 20;
const WORK_PER_STEP: usize = 2048;

/// The rules for the steps of one document, which must be checked in their order.
pub(super) struct Rules<'a> {
    api: Option<ApiKind>,
    has_mcp: bool,
    flows_by_policy: HashMap<&'a str, Vec<&'a Flow>>,
    /// Whether an earlier step may have authenticated a user.
    has_user: bool,
    /// Whether an earlier step may have overridden the method.
    has_override: bool,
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
        Self {
            api: api.map(|api| api.kind),
            has_mcp: api.is_some_and(|api| api.mcp().is_some()),
            flows_by_policy,
            has_user: false,
            has_override: false,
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
            // The organisation's flows are for APIs of all types, and a step passes the requests of other types.
            found.unmet = wrong_type.filter(|_| placed.owner != Owner::Organization);
            return found;
        }
        let flows = self.flows_by_policy.get(placed.step.policy.as_str());
        let placement = Placement {
            api: self.api,
            flow: placed.flow.as_ref().map(|(flow, _)| *flow),
            mode: placed.mode,
            phase: Some(placed.phase),
            condition: placed.step.condition.as_deref().unwrap_or_default(),
            message_condition: placed.step.message_condition.as_deref().unwrap_or_default(),
            flows_of_policy: flows.map(Vec::as_slice).unwrap_or_default(),
        };
        let configuration = normalized(&placed.step.configuration).unwrap_or_default();
        let report = policy.check(&configuration, &placement);
        (found.unmet, found.notices) = (report.unmet, report.notices);
        for notice in &mut found.notices {
            notice.path = format!("{}.{}", placed.path, notice.path);
        }
        if placed.owner == Owner::Organization && placed.phase == Phase::Request {
            found
                .notices
                .extend(self.unknown_caller(placed, report.caller));
            self.has_user |= report.caller == CallerUse::Establishes
                || declaration.protection == Protection::Custom;
        }
        if self.has_override && report.checks_only_client_method && placed.phase == Phase::Request {
            let message =
                "an earlier step can override the method, and this step sees only the client's";
            found.notices.push(Notice::new(
                NoticeCode::UncheckedMethod,
                &placed.path,
                message,
            ));
        }
        self.has_override |= report.overrides_method;
        // A Kafka step is never skipped because its condition fails.
        found.is_protective =
            report.protection.is_protective() && declaration.api_types != ApiTypes::Kafka;
        if found.is_protective {
            found.notices.extend(failing_step_conditions(placed));
        }
        found
    }

    /// Returns what is expected instead of a policy that is for other APIs. No edge can compile a step of another protocol,
    /// even if it would not run in its phase.
    fn wrong_type(&self, types: ApiTypes, runs: bool) -> Option<&'static str> {
        match (types, self.api?) {
            (ApiTypes::All, _) | (ApiTypes::Kafka, ApiKind::Native) => None,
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

pub(super) fn failing_step_conditions(placed: &PlacedStep<'_>) -> impl Iterator<Item = Notice> {
    [
        ("condition", &placed.step.condition),
        ("messageCondition", &placed.step.message_condition),
    ]
    .into_iter()
    .filter_map(move |(field, source)| {
        failing_condition(source.as_deref()?, format!("{}.{field}", placed.path))
    })
}

pub(super) fn failing_flow_condition(placed: &PlacedStep<'_>) -> Option<Notice> {
    let (flow, path) = placed.flow.as_ref()?;
    flow.selectors
        .iter()
        .enumerate()
        .find_map(|(index, selector)| match selector {
            Selector::Condition { condition } => {
                failing_condition(condition, format!("{path}.selectors[{index}].condition"))
            }
            _ => None,
        })
}

fn failing_condition(source: &str, path: String) -> Option<Notice> {
    let mut found = UnguardedValues::of_condition(source)?;
    if found.expression.len() > QUOTED_BYTES_MAX {
        found.expression = "…".to_owned();
    }
    found.values.dedup();
    let values = found.values.join(" or ");
    let message = format!(
        "the condition fails without a usable {values}, and a protective step is then skipped"
    );
    let (run, skip) = (found.guarded(true), found.guarded(false));
    let remedy = format!("Write `{run}` to run the step in that case, or `{skip}` to skip it.");
    Some(Notice::new(NoticeCode::ConditionCanFail, path, message).with_remedy(remedy))
}
