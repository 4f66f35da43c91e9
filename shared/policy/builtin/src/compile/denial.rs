//! Recognises the steps that deny access or reject content.

use serde_json::Value;
use tidegate_model::api::Step;
use tidegate_policy::{Placement, Protection, RegisteredPolicy};

use crate::{
    configuration::normalized,
    registry::find,
    routing::shared_policy_group::{NoGroups, PolicyGroups},
};

/// Returns whether an enabled step, or one of a shared group, denies requests as it is configured.
pub fn denies_access(steps: &[Step], groups: &dyn PolicyGroups) -> bool {
    steps.iter().filter(|step| step.enabled).any(|step| {
        if let Some(reference) = step.shared_policy_group() {
            return groups
                .find(reference)
                .is_some_and(|group| denies_access(&group.steps, &NoGroups));
        }
        let (Some(policy), Ok(configuration)) =
            (find(&step.policy), normalized(&step.configuration))
        else {
            return false;
        };
        policy_denies(policy, &configuration)
    })
}

/// The same for one policy with its normalised configuration.
pub(super) fn policy_denies(policy: &dyn RegisteredPolicy, configuration: &Value) -> bool {
    match policy.declaration().protection {
        Protection::Access => true,
        Protection::Routing | Protection::Custom | Protection::Validation => {
            let report = policy.check(configuration, &Placement::default());
            report.protection == Protection::Access
                || (report.protection == Protection::Validation
                    && !report.checks_only_client_method)
        }
        Protection::None | Protection::Limit => false,
    }
}
