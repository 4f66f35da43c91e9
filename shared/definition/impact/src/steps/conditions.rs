//! Finds the conditions that start to fail requests when they cannot be evaluated, and those whose mode changes.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tidegate_model::api::{
    ApiKind, ConditionMode, POLICY_CONDITIONS, Selector, depends_on_client_values,
};
use tidegate_policies::normalized;

use crate::{
    change::Running,
    dependencies::{all_flows, all_steps},
    finding::{Finding, FindingKind, Subject},
};

/// How often each condition occurs in the steps of each policy, and under `None` in the selectors of flows.
type Counts<'a> = BTreeMap<Option<&'a str>, BTreeMap<String, usize>>;

/// A finding is breaking if the condition needs a value that a client can omit.
pub(crate) fn compare_conditions<'a>(before: Running<'a>, after: Running<'a>) -> Vec<Finding> {
    let no_longer_skipped = subtract(count(before, false), &count(after, false));
    let mut failing = subtract(count(after, true), &count(before, true));
    // The texts need not be equal, because the same change may edit the condition.
    failing.retain(|policy, _| no_longer_skipped.contains_key(policy));
    let modes = modes(after);
    failing
        .into_iter()
        .map(|(policy, texts)| {
            let (owner, subject) = match policy.map(str::to_owned) {
                Some(policy) => (format!("the {policy} step"), Subject::Step { policy }),
                None => ("a flow".to_owned(), Subject::Api),
            };
            let clause =
                format!("{owner} fails requests for which its condition cannot be evaluated");
            let can_fail = texts.keys().any(|text| {
                depends_on_client_values(text)
                    && !modes.contains(&(text.as_str(), ConditionMode::Safe))
            });
            Finding::new(FindingKind::ProtectionChanged, subject, &clause).breaking(can_fail)
        })
        .chain(changed_mode(before, after))
        .collect()
}

/// Reports a condition that keeps its text and gets other rules, as in the first deployment with the safe default.
fn changed_mode(before: Running<'_>, after: Running<'_>) -> Option<Finding> {
    let (old, new) = (modes(before), modes(after));
    let (_, mode) = new.iter().find(|(text, mode)| {
        !old.contains(&(*text, *mode)) && old.contains(&(*text, other(*mode)))
    })?;
    let clause = match mode {
        ConditionMode::Safe => {
            "a test of a missing value becomes false, so a step or a plan may apply to other requests"
        }
        ConditionMode::Gravitee => {
            "a condition fails for a missing value, so a step or a plan may apply to other requests"
        }
    };
    Some(Finding::new(FindingKind::ProtectionChanged, Subject::Api, clause).breaking(false))
}

fn other(mode: ConditionMode) -> ConditionMode {
    match mode {
        ConditionMode::Gravitee => ConditionMode::Safe,
        ConditionMode::Safe => ConditionMode::Gravitee,
    }
}

/// Lists the conditions of plans, flows and steps, each with its mode.
fn modes(running: Running<'_>) -> BTreeSet<(&str, ConditionMode)> {
    let mut modes = BTreeSet::new();
    for plan in &running.api.plans {
        let rules = plan.selection_rule.iter();
        modes.extend(rules.map(|rule| (rule.trim(), plan.condition_mode)));
    }
    for flow in all_flows(running) {
        for selector in &flow.selectors {
            if let Selector::Condition {
                condition, mode, ..
            } = selector
            {
                modes.insert((condition.trim(), *mode));
            }
        }
    }
    for step in all_steps(running) {
        let texts = step.condition.iter().chain(&step.message_condition);
        modes.extend(texts.map(|text| (text.trim(), step.condition_mode)));
    }
    modes
}

/// Keeps the conditions that occur more often than in `other`.
fn subtract<'a>(mut counts: Counts<'a>, other: &Counts<'a>) -> Counts<'a> {
    counts.retain(|policy, texts| {
        if let Some(known) = other.get(policy) {
            texts.retain(|text, own| known.get(text).is_none_or(|known| *known < *own));
        }
        !texts.is_empty()
    });
    counts
}

/// Counts the conditions in which an error `fails` the request, or does not.
fn count(running: Running<'_>, fails: bool) -> Counts<'_> {
    // Kafka flows ignore their selectors, and an error in a step's `condition` closes the connection in any case.
    let is_kafka = running.api.kind == ApiKind::Native;
    let mut counts = Counts::new();
    for selector in all_flows(running)
        .into_iter()
        .flat_map(|flow| &flow.selectors)
    {
        if let Selector::Condition {
            condition,
            on_expression_error,
            ..
        } = selector
            && on_expression_error.fails() == fails
            && !is_kafka
        {
            add(&mut counts, None, condition);
        }
    }
    for step in all_steps(running) {
        if step.on_expression_error.fails() == fails {
            let configuration = normalized(&step.configuration).unwrap_or_default();
            let mut texts = configured_conditions(&configuration);
            texts.extend(step.condition.as_deref().filter(|_| !is_kafka));
            texts.extend(step.message_condition.as_deref());
            for text in texts {
                add(&mut counts, Some(step.policy.as_str()), text);
            }
        }
    }
    counts
}

fn add<'a>(counts: &mut Counts<'a>, policy: Option<&'a str>, text: &str) {
    if !text.trim().is_empty() {
        let texts = counts.entry(policy).or_default();
        *texts.entry(text.trim().to_owned()).or_default() += 1;
    }
}

fn configured_conditions(configuration: &Value) -> Vec<&str> {
    match configuration {
        Value::Array(items) => items.iter().flat_map(configured_conditions).collect(),
        Value::Object(fields) => {
            let own = POLICY_CONDITIONS
                .iter()
                .filter_map(|name| fields.get(*name)?.as_str());
            own.chain(fields.values().flat_map(configured_conditions))
                .collect()
        }
        _ => Vec::new(),
    }
}
