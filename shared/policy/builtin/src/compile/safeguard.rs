//! Recognises the steps that a client must not be able to avoid.

use serde_json::Value;
use tidegate_model::{api::Step, schema::is_blank};
use tidegate_policy::Protection;

use super::denial::policy_denies;
use crate::{
    configuration::normalized,
    registry::find,
    routing::shared_policy_group::{NoGroups, PolicyGroups},
};

/// The policies that set values, each with its fields that remove some.
const SETTING_POLICIES: [(&str, &[&str]); 3] = [
    ("policy-assign-content", &[]),
    ("transform-headers", &["removeHeaders", "whitelistHeaders"]),
    ("transform-queryparams", &["removeQueryParameters"]),
];
/// The policies that can remove any part of a body.
const WITHHOLDING_POLICIES: [&str; 3] = ["json-to-json", "policy-data-logging-masking", "xslt"];

/// What is lost if a request avoids a step, in ascending order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Safeguard {
    /// Nothing: the step serves, routes, converts or observes.
    None,
    /// It sets a value that later steps or the endpoint may trust.
    Sets,
    /// It denies, limits or validates, or it removes data.
    Withholds,
}

impl Safeguard {
    /// Returns the greatest among the enabled steps, with those of shared groups.
    #[must_use]
    pub fn of_steps(steps: &[Step], groups: &dyn PolicyGroups) -> Self {
        let enabled = steps.iter().filter(|step| step.enabled);
        let safeguards = enabled.map(|step| {
            let reference = step.shared_policy_group();
            match reference.and_then(|reference| groups.find(reference)) {
                Some(group) => Self::of_steps(&group.steps, &NoGroups),
                None => Self::of_policy(&step.policy, &step.configuration),
            }
        });
        safeguards.max().unwrap_or(Self::None)
    }

    /// Judges one step. An unknown policy and a group may do anything, and count as [`Self::Sets`].
    #[must_use]
    pub fn of_policy(id: &str, configuration: &Value) -> Self {
        let (Some(policy), Ok(configuration)) = (find(id), normalized(configuration)) else {
            return Self::Sets;
        };
        let protection = policy.declaration().protection;
        let setting = SETTING_POLICIES
            .iter()
            .find(|(name, _)| *name == policy.name());
        let mut removals = setting.into_iter().flat_map(|(_, fields)| fields.iter());
        if protection.is_protective()
            || WITHHOLDING_POLICIES.contains(&policy.name())
            || removals.any(|field| !is_blank(&configuration[*field]))
            || policy_denies(policy, &configuration)
        {
            Self::Withholds
        } else if setting.is_some() || protection == Protection::Custom {
            Self::Sets
        } else {
            Self::None
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Safeguard;

    #[test]
    fn a_step_is_judged_by_its_policy_and_configuration() {
        for (policy, configuration, expected) in [
            ("mock", json!({"status": "200"}), Safeguard::None),
            ("cache", json!({}), Safeguard::None),
            ("transform-headers", json!({}), Safeguard::Sets),
            ("policy-assign-attributes", json!({}), Safeguard::Sets),
            ("mock", json!({"status": "403"}), Safeguard::Withholds),
            ("rate-limit", json!({}), Safeguard::Withholds),
            ("json-to-json", json!({}), Safeguard::Withholds),
            ("xslt", json!({}), Safeguard::Withholds),
            (
                "transform-headers",
                json!({"removeHeaders": ["A"]}),
                Safeguard::Withholds,
            ),
        ] {
            let found = Safeguard::of_policy(policy, &configuration);
            assert_eq!(found, expected, "{policy} {configuration}");
        }
    }
}
