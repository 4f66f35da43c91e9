//! Warns of plans whose clients can avoid a budget or a list of models through another route.

use std::collections::{BTreeSet, HashMap};

use tidegate_model::{
    Notice, NoticeCode,
    api::{Api, ApiKind, Flow, FlowMode, PathOperator, PlanStatus, Selector, Step},
};
use tidegate_policy::{ApiTypes, Placement, Protection};

use super::steps::enabled;
use crate::{
    configuration::normalized,
    limits::token_ratelimit::{ROUTES, may_select},
    registry::find,
    routing::shared_policy_group::PolicyGroups,
};

/// What a step does to the calls of models.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Effect {
    Budget,
    ModelList,
    /// The step names a group that is not known.
    Unknown,
}

type Effects = BTreeSet<Effect>;

/// The routes on which the flows of a plan, or those of the API, have each effect.
#[derive(Default)]
struct Coverage {
    selected: BTreeSet<(Effect, &'static str)>,
    /// Without the flows that lose to a better match.
    running: BTreeSet<(Effect, &'static str)>,
}

/// A route that no flow of a policy selects is left to that policy's own check.
pub(super) fn check(api: &Api, groups: &dyn PolicyGroups) -> Vec<Notice> {
    let mut notices = Vec::new();
    if api.kind != ApiKind::LlmProxy {
        return notices;
    }
    let mut reader = Reader {
        groups,
        mode: api.flow_execution.mode,
        of_groups: HashMap::new(),
    };
    let common = reader.coverage(&api.flows);
    let mut anywhere = common.selected.clone();
    let mut plans = Vec::new();
    for (index, plan) in api.plans.iter().enumerate() {
        if plan.status != PlanStatus::Closed {
            let mut coverage = reader.coverage(&plan.flows);
            anywhere.extend(&coverage.selected);
            coverage.selected.extend(&common.selected);
            coverage.running.extend(&common.running);
            plans.push((format!("plans[{index}]"), coverage));
        }
    }
    if plans.is_empty() {
        plans.push(("flows".to_owned(), common));
    }
    // What a group adds can change every finding.
    if anywhere
        .iter()
        .any(|(effect, _)| *effect == Effect::Unknown)
    {
        return notices;
    }
    for (path, coverage) in plans {
        let runs =
            |effect: Effect, route: &'static str| coverage.running.contains(&(effect, route));
        // A plan without any list is meant to allow all models.
        let has_list = coverage
            .selected
            .iter()
            .any(|(effect, _)| *effect == Effect::ModelList);
        let list = has_list.then_some((Effect::ModelList, "a list of models"));
        for (effect, name) in list.into_iter().chain([(Effect::Budget, "a budget")]) {
            let mut missed = ROUTES.to_vec();
            missed.retain(|&route| anywhere.contains(&(effect, route)) && !runs(effect, route));
            if !missed.is_empty() {
                let message = format!(
                    "clients can call models without {name} through {}",
                    missed.join(", ")
                );
                notices.push(Notice::new(NoticeCode::UncoveredRoute, &path, message).with_remedy(
                    "Add the step to a flow for all paths, in the plan or the API. In the mode best-match, repeat it in each flow.",
                ));
            }
        }
    }
    notices
}

/// Reads the effects of flows, and those of each group only once.
struct Reader<'a> {
    groups: &'a dyn PolicyGroups,
    mode: FlowMode,
    of_groups: HashMap<String, Effects>,
}

impl Reader<'_> {
    fn coverage(&mut self, flows: &[Flow]) -> Coverage {
        let runs_all = self.mode == FlowMode::Default;
        let flows: Vec<_> = flows
            .iter()
            .filter(|flow| flow.enabled && (runs_all || flow.http_selector().is_some()))
            .collect();
        // An edge runs the best match of each spelling of a route.
        let best = ROUTES
            .map(|route| ["", "/v1"].map(|prefix| best_match(&flows, &format!("{prefix}{route}"))));
        let mut coverage = Coverage::default();
        for (index, flow) in flows.into_iter().enumerate() {
            let effects = self.effects(flow);
            for (route, best) in ROUTES.into_iter().zip(best) {
                if may_select(flow, route) {
                    let found = effects.iter().map(|effect| (*effect, route));
                    coverage.selected.extend(found.clone());
                    if runs_all || best.contains(&Some(index)) || best == [None, None] {
                        coverage.running.extend(found);
                    }
                }
            }
        }
        coverage
    }

    fn effects(&mut self, flow: &Flow) -> Effects {
        let mut all = Effects::new();
        for (_, step) in enabled(&flow.request) {
            let effects = match step.shared_policy_group() {
                Some(name) => self.of_group(name),
                None => of_step(step),
            };
            all.extend(effects);
        }
        all
    }

    fn of_group(&mut self, name: &str) -> Effects {
        let Some(group) = self.groups.find(name) else {
            return Effects::from([Effect::Unknown]);
        };
        self.of_groups
            .entry(name.to_owned())
            .or_insert_with(|| {
                enabled(&group.steps)
                    .flat_map(|(_, step)| of_step(step))
                    .collect()
            })
            .clone()
    }
}

fn of_step(step: &Step) -> Effects {
    let Some(policy) =
        find(&step.policy).filter(|policy| policy.declaration().api_types == ApiTypes::Llm)
    else {
        return Effects::new();
    };
    let configuration = normalized(&step.configuration).unwrap_or_default();
    let report = policy.check(&configuration, &Placement::default());
    match report.budget {
        Some(_) => Effects::from([Effect::Budget]),
        None if report.protection == Protection::Access => Effects::from([Effect::ModelList]),
        None => Effects::new(),
    }
}

/// Returns the position of the flow that fits best if all conditions hold. The first one wins a tie.
fn best_match(flows: &[&Flow], route: &str) -> Option<usize> {
    let scored = flows
        .iter()
        .enumerate()
        .filter_map(|(index, flow)| Some((index, score(flow, route)?)));
    scored
        .min_by(|one, other| other.1.cmp(&one.1))
        .map(|(index, _)| index)
}

/// Returns whether each segment of a matching selector is literal, which fits better than a parameter.
fn score(flow: &Flow, route: &str) -> Option<Vec<bool>> {
    let Selector::Http {
        path,
        path_operator,
        methods,
        headers,
    } = flow.http_selector()?
    else {
        return None;
    };
    let (mut actual, mut grades) = (route.split('/').skip(1), Vec::new());
    for segment in path.split('/').filter(|segment| !segment.is_empty()) {
        let is_equal = segment == actual.next()?;
        if !is_equal && !segment.starts_with(':') {
            return None;
        }
        grades.push(is_equal);
    }
    // A client can leave out a header.
    let fits =
        headers.is_empty() && (*path_operator != PathOperator::Equals || actual.next().is_none());
    (fits && (methods.is_empty() || methods.iter().any(|method| method == "POST")))
        .then_some(grades)
}
