//! Finds the organisation's steps that need a caller, although they run before any plan has found one.

use tidegate_model::{Violation, api::Step, asset::Organization};
use tidegate_policy::{CallerUse, Phase, Placement, Protection, StepReport};

use super::steps;
use crate::{configuration::normalized, registry::find};

/// What only a plan gives to expressions.
const VALUES_OF_PLANS: [&str; 4] = [
    "#subscription",
    "attributes['application']",
    "attributes['plan']",
    "attributes['user-id']",
];

/// Lists the steps that cannot do what they say without a caller.
pub(in crate::validate) fn steps_without_caller(organization: &Organization) -> Vec<Violation> {
    let mut violations = Vec::new();
    let mut may_have_user = false;
    for placed in steps::of_organization(organization) {
        let step = placed.step;
        let Some(policy) = find(&step.policy).filter(|_| placed.phase == Phase::Request) else {
            continue;
        };
        let configuration = normalized(&step.configuration).unwrap_or_default();
        let report = policy.check(&configuration, &Placement::default());
        if let Some(expected) = unmet(step, &report, may_have_user) {
            let reason = format!("{} runs before any plan has found the caller", step.policy);
            violations.push(Violation::with_reason(&placed.path, &reason, expected));
        }
        may_have_user |= report.computes_attribute_name
            || matches!(
                report.caller,
                CallerUse::Establishes | CallerUse::EstablishesUnnamed
            )
            || policy.declaration().protection == Protection::Custom
            || configuration.get("attributes").is_some();
    }
    violations
}

fn unmet(step: &Step, report: &StepReport, may_have_user: bool) -> Option<&'static str> {
    let reads_plan = || {
        let text = step.configuration.to_string() + step.condition.as_deref().unwrap_or_default();
        VALUES_OF_PLANS.iter().any(|name| text.contains(name))
    };
    match report.caller {
        CallerUse::NeedsSubscription => Some(
            "a limit with `per: address`, `per: api` or a `key`, or this step in a plan or an API",
        ),
        CallerUse::NeedsUser if !may_have_user => {
            Some("an earlier step that authenticates the user, or this step in a plan or an API")
        }
        _ if report.protection.is_protective() && reads_plan() => Some(
            "no plan, subscription or application in its expressions, or this step in a plan or an API",
        ),
        _ => None,
    }
}
