//! Finds the steps that can reject a request, and that edges do not apply to an overridden method.
//!
//! A guard that is certainly selected for the new method, and not for the client's, blocks the deployment.

use std::{collections::HashMap, mem, ptr, slice};

use tidegate_expression::Comparison;
use tidegate_model::{
    Notice, NoticeCode, NoticeSeverity,
    api::{FlowMode, PathOperator, Selector, Step},
};
use tidegate_policy::{Phase, Placement, Protection};

use super::{
    comparisons::conditions,
    steps::{Owner, PlacedStep, enabled},
};
use crate::{
    compile::denies_access,
    configuration::normalized,
    registry::find,
    routing::shared_policy_group::{NoGroups, PolicyGroups},
    validate::flows::is_guard,
};

/// Limits the work, because every step is compared with every override.
const OVERRIDES_MAX: usize = 256;
const METHODS: [&str; 7] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"];

/// What a step, or all steps of a group, have to do with the method.
#[derive(Clone, Default)]
struct MethodUse {
    /// The methods that it sets; `None` for one that is set through the attribute.
    overrides: Vec<Option<String>>,
    sees_only_client_method: bool,
    can_reject: bool,
    /// Whether edges run it if it is selected for an overridden method.
    is_enforced: bool,
}

impl MethodUse {
    fn of(steps: &[Step]) -> Self {
        let mut found = Self::default();
        for (_, step) in enabled(steps).filter(|(_, step)| step.shared_policy_group().is_none()) {
            let (Some(policy), Ok(configuration)) =
                (find(&step.policy), normalized(&step.configuration))
            else {
                continue;
            };
            let report = policy.check(&configuration, &Placement::default());
            if report.overrides_method {
                found.overrides.push(Some(
                    configuration["method"]
                        .as_str()
                        .unwrap_or("GET")
                        .to_ascii_uppercase(),
                ));
            } else if report.computes_attribute_name
                || policy.declaration().protection == Protection::Custom
                    && configuration
                        .to_string()
                        .contains("gravitee.attribute.request.method")
            {
                found.overrides.push(None);
            }
            let can_reject = report.protection != Protection::None;
            let is_enforced = denies_access(slice::from_ref(step), &NoGroups);
            found.sees_only_client_method |= report.checks_only_client_method
                || (can_reject
                    && !is_enforced
                    && step.condition.as_deref().is_some_and(reads_method));
            found.can_reject |= can_reject;
            found.is_enforced |= is_enforced;
        }
        found
    }
}

/// Checks `steps`, which run after the `earlier` ones.
pub(super) fn unchecked_methods(
    earlier: &[PlacedStep<'_>],
    steps: &[PlacedStep<'_>],
    groups: &dyn PolicyGroups,
) -> Vec<Notice> {
    let (mut of_groups, mut uses) = (HashMap::new(), Vec::new());
    for (index, placed) in earlier
        .iter()
        .chain(steps)
        .enumerate()
        .filter(|(_, placed)| placed.phase == Phase::Request)
    {
        let found = match placed
            .step
            .shared_policy_group()
            .and_then(|name| Some((name, groups.find(name)?)))
        {
            Some((name, group)) => of_groups
                .entry(name)
                .or_insert_with(|| MethodUse::of(&group.steps))
                .clone(),
            None => MethodUse::of(slice::from_ref(placed.step)),
        };
        uses.push((index, placed, found));
    }
    let overrides = uses.iter().flat_map(|(index, placed, found)| {
        found
            .overrides
            .iter()
            .map(move |method| (*index, *placed, method.as_deref()))
    });
    let overrides: Vec<_> = overrides.take(OVERRIDES_MAX).collect();
    let checked = uses
        .iter()
        .filter(|(index, _, found)| *index >= earlier.len() && found.can_reject);
    checked
        .filter_map(|(index, placed, found)| {
            let mut warning = None;
            for (at, source, method) in &overrides {
                let is_earlier = at < index;
                let Some(message) = gap(source, *method, is_earlier, placed, found) else {
                    continue;
                };
                let is_skipped =
                    (is_earlier && !found.is_enforced) || shares_best_match(source, placed);
                if is_skipped && let Some(notice) = avoided(source, *method, placed) {
                    return Some(notice);
                }
                warning = warning.or(Some(message));
            }
            warning.map(|message| Notice::new(NoticeCode::UncheckedMethod, &placed.path, message))
        })
        .collect()
}

/// Returns whether the steps are in two flows of which only one runs.
fn shares_best_match(source: &PlacedStep<'_>, placed: &PlacedStep<'_>) -> bool {
    placed.mode == FlowMode::BestMatch
        && source.owner == placed.owner
        && source.plan_index() == placed.plan_index()
        && source.flow.as_ref().map(|(_, path)| path) != placed.flow.as_ref().map(|(_, path)| path)
}

/// Returns a blocker if a client can certainly avoid a guard, by a method that `source` changes to one of the guard's.
fn avoided(
    source: &PlacedStep<'_>,
    method: Option<&str>,
    placed: &PlacedStep<'_>,
) -> Option<Notice> {
    let method = method?;
    let (flow, _) = source.flow.as_ref()?;
    let is_repeated = enabled(&flow.request)
        .any(|(_, step)| !ptr::eq(step, placed.step) && step.policy == placed.step.policy);
    let is_staged = [source.owner, placed.owner].contains(&Owner::StagingPlan);
    if is_repeated || is_staged || !shares_path(source, placed) || !selects(placed, method)? {
        return None;
    }
    let sent = METHODS
        .into_iter()
        .find(|sent| selects(source, sent) == Some(true) && selects(placed, sent) == Some(false))?;
    is_guard(placed.step).then(|| {
        let message = format!(
            "another step changes {sent} to {method}, and this step does not run for those requests"
        );
        let remedy = format!(
            "Select the step for {sent} too, or repeat it in the flow that overrides the method."
        );
        Notice::new(NoticeCode::UncheckedMethod, &placed.path, message)
            .with_remedy(remedy)
            .with_severity(NoticeSeverity::BlockerInGuard)
    })
}

/// Returns whether a step's selectors and conditions admit a client's method; `None` if a condition is too complex to tell.
fn selects(placed: &PlacedStep<'_>, method: &str) -> Option<bool> {
    let mut is_selected = selectors(placed).iter().all(|selector| match selector {
        Selector::Http { methods, .. } => {
            methods.is_empty() || methods.iter().any(|own| own == method)
        }
        _ => true,
    });
    for (source, _) in conditions(placed) {
        if !reads_method(source) {
            continue;
        }
        let comparisons = Comparison::of_condition(source);
        let is_simple = !comparisons.is_empty()
            && comparisons
                .iter()
                .all(|comparison| comparison.property == "method" && !comparison.is_prefix);
        let is_named = comparisons
            .iter()
            .any(|comparison| comparison.literal == method);
        let negations: usize = ["!", "not", " ne "]
            .iter()
            .map(|word| source.matches(*word).count())
            .sum();
        is_selected &= match (is_simple, negations, comparisons.len()) {
            (true, 0, _) => is_named,
            (true, 1, 1) => !is_named,
            _ => return None,
        };
    }
    Some(is_selected)
}

/// Returns whether some path is certainly selected for both steps.
fn shares_path(one: &PlacedStep<'_>, other: &PlacedStep<'_>) -> bool {
    let mut short = path_segments(one);
    let mut long = path_segments(other);
    if short.0.len() > long.0.len() {
        mem::swap(&mut short, &mut long);
    }
    let (short, operator) = short;
    let (long, _) = long;
    (short.len() == long.len() || operator != PathOperator::Equals)
        && short
            .iter()
            .zip(&long)
            .all(|(left, right)| left == right || left.starts_with(':') || right.starts_with(':'))
}

fn path_segments<'a>(placed: &PlacedStep<'a>) -> (Vec<&'a str>, PathOperator) {
    let found = selectors(placed)
        .iter()
        .find_map(|selector| match selector {
            Selector::Http {
                path,
                path_operator,
                ..
            } => {
                let segments = path.split('/').filter(|segment| !segment.is_empty());
                Some((segments.collect(), *path_operator))
            }
            _ => None,
        });
    found.unwrap_or_default()
}

/// Returns why a step does not check the method that `source` sets.
fn gap(
    source: &PlacedStep<'_>,
    method: Option<&str>,
    is_earlier: bool,
    placed: &PlacedStep<'_>,
    found: &MethodUse,
) -> Option<&'static str> {
    let (one, other) = (path_prefix(source), path_prefix(placed));
    let is_other_plan = source
        .plan_index()
        .zip(placed.plan_index())
        .is_some_and(|(one, other)| one != other);
    if is_other_plan || !(one.starts_with(other) || other.starts_with(one)) {
        return None;
    }
    let is_same_level = source.owner == placed.owner && source.plan_index() == placed.plan_index();
    let is_same_flow = is_same_level
        && source.flow.as_ref().map(|(_, path)| path) == placed.flow.as_ref().map(|(_, path)| path);
    let by_flow = !is_same_flow
        && selectors(placed)
            .iter()
            .any(|selector| selects_new_method(selector, source, method));
    if by_flow
        && is_same_level
        && (placed.mode == FlowMode::BestMatch || placed.owner == Owner::Organization)
    {
        return Some(
            "another flow can override the method, and this step's flow is chosen before that",
        );
    }
    let is_skipped = !found.is_enforced
        && (by_flow || placed.step.condition.as_deref().is_some_and(reads_method));
    (is_earlier && (is_skipped || found.sees_only_client_method))
        .then_some("an earlier step can override the method, and this step sees only the client's")
}

/// Returns whether a selector may accept the method that `source` sets, and not the client's.
fn selects_new_method(selector: &Selector, source: &PlacedStep<'_>, method: Option<&str>) -> bool {
    match selector {
        Selector::Http { methods, .. } => {
            let is_covered = |own: &[String]| {
                !own.is_empty() && own.iter().all(|own_method| methods.contains(own_method))
            };
            methods
                .iter()
                .any(|selected| method.is_none_or(|method| selected == method))
                && !selectors(source)
                    .iter()
                    .any(|selector| matches!(selector, Selector::Http { methods, .. } if is_covered(methods)))
        }
        Selector::Condition { condition, .. } => reads_method(condition),
        _ => false,
    }
}

fn reads_method(condition: &str) -> bool {
    condition.contains("request.method") || condition.contains("request['method']")
}

fn selectors<'a>(placed: &PlacedStep<'a>) -> &'a [Selector] {
    match placed.flow {
        Some((flow, _)) => &flow.selectors,
        None => &[],
    }
}

/// Returns the path of a step's flow up to its first parameter or pattern.
fn path_prefix<'a>(placed: &PlacedStep<'a>) -> &'a str {
    let prefix = selectors(placed)
        .iter()
        .find_map(|selector| match selector {
            Selector::Http { path, .. } if !path.contains(['|', '?']) => path
                .trim_matches('/')
                .split(|next: char| !next.is_alphanumeric() && !"/-_".contains(next))
                .next(),
            _ => None,
        });
    prefix.unwrap_or_default()
}
