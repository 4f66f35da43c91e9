//! Finds the steps that name the owners of signed IDs, and warns if only an external service can tell callers apart.

use std::collections::HashSet;

use tidegate_model::{
    Notice, NoticeCode,
    api::{Api, Plan, SecurityKind, Step},
};
use tidegate_policy::{CallerUse, Phase, Placement, Protection};

use super::steps::{Owner, PlacedStep, SharedFlows, enabled, of_api, of_organization};
use crate::{
    configuration::normalized, registry::find, routing::shared_policy_group::PolicyGroups,
};

/// How the attribute `user` is named in a configuration or a script, with or without its prefix.
const USER_ATTRIBUTE: [&str; 4] = ["\"user\"", "'user'", "attribute.user\"", "attribute.user'"];

/// `earlier` has the organisation's steps. A group that is not known may name the user.
pub(super) fn check<'a>(
    api: &Api,
    earlier: &[PlacedStep<'a>],
    steps: &[PlacedStep<'a>],
    groups: &dyn PolicyGroups,
) -> Option<Notice> {
    if !api.signs_ids() || (!api.plans.is_empty() && api.plans.iter().all(names_user)) {
        return None;
    }
    let (mut unnamed, mut seen) = (None, HashSet::new());
    let all = earlier.iter().chain(steps);
    for placed in all.filter(|placed| placed.phase == Phase::Request) {
        let expanded = match placed.step.shared_policy_group() {
            Some(name) if seen.insert(name) => groups.find(name)?.steps.as_slice(),
            Some(_) => continue,
            None => std::slice::from_ref(placed.step),
        };
        for (_, step) in enabled(expanded) {
            match caller_use(step)? {
                (_, CallerUse::Establishes) => return None,
                (policy, CallerUse::EstablishesUnnamed) => unnamed = Some((placed, policy)),
                _ => {}
            }
        }
    }
    let (placed, policy) = unnamed?;
    let path = if placed.owner == Owner::Organization {
        ""
    } else {
        placed.path.as_str()
    };
    let message = format!(
        "`{policy}` names no user, so the clients of one subscription or keyless plan can use each other's signed IDs"
    );
    let remedy = "Assign the attribute `user` in a later step, for example from a header that the authorisation service sets.";
    Some(Notice::new(NoticeCode::UnsignedIds, path, message).with_remedy(remedy))
}

/// Returns the steps that name an API's callers, sorted by policy and without their labels. Signed IDs depend on them.
#[must_use]
pub fn identifying_steps(api: &Api, shared: SharedFlows<'_>) -> Vec<Step> {
    let organization = shared
        .organization
        .filter(|_| api.runs_organization_flows());
    let mut all = organization.map(of_organization).unwrap_or_default();
    all.extend(of_api(api));
    let (mut found, mut seen) = (Vec::new(), HashSet::new());
    for placed in all.iter().filter(|placed| placed.phase == Phase::Request) {
        let name = placed.step.shared_policy_group();
        let group = name
            .filter(|&name| seen.insert(name))
            .and_then(|name| shared.groups.find(name));
        let steps = group.map_or(std::slice::from_ref(placed.step), |group| {
            group.steps.as_slice()
        });
        for (_, step) in enabled(steps) {
            if let Some((policy, CallerUse::Establishes)) = caller_use(step) {
                found.push(Step {
                    policy: policy.to_owned(),
                    name: String::new(),
                    description: String::new(),
                    ..step.clone()
                });
            }
        }
    }
    found.sort_by(|left, right| left.policy.cmp(&right.policy));
    found
}

/// Returns `None` if the policy is not known.
fn caller_use(step: &Step) -> Option<(&'static str, CallerUse)> {
    let policy = find(&step.policy)?;
    let configuration = normalized(&step.configuration).unwrap_or_default();
    let text = configuration.to_string().replace('\\', "");
    let sets_user = policy.declaration().protection == Protection::Custom
        && USER_ATTRIBUTE.iter().any(|name| text.contains(name));
    let caller = if sets_user {
        CallerUse::Establishes
    } else {
        policy.check(&configuration, &Placement::default()).caller
    };
    Some((policy.name(), caller))
}

fn names_user(plan: &Plan) -> bool {
    plan.security
        .as_ref()
        .is_some_and(|security| matches!(security.kind, SecurityKind::Jwt | SecurityKind::OAuth2))
}
