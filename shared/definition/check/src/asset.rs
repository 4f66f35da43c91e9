//! Validation of shared policy groups and organisation flows.

use serde_json::Value;
use tidegate_model::{Asset, Notice, Violation};

use crate::unresolved::{suppress_unresolved, unresolved};

/// Checks the steps of an asset that was read from `document`.
#[must_use]
pub fn check_asset(document: &Value, asset: &Asset) -> (Vec<Violation>, Vec<Notice>) {
    let (mut violations, notices) = tidegate_policies::validate_asset(asset);
    suppress_unresolved(document, &mut violations);
    (violations, notices)
}

/// Lists the deployment blockers of an asset parsed from `document`.
#[must_use]
pub fn undeployable_asset(document: &Value, asset: &Asset) -> Vec<Violation> {
    let mut reasons = tidegate_policies::undeployable_asset(asset);
    let is_executable = |reason: &Violation| {
        ["steps[", "flows["]
            .iter()
            .any(|list| reason.path.starts_with(list))
    };
    reasons.extend(unresolved(document).into_iter().filter(is_executable));
    reasons
}
