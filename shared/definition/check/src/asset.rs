//! The checks of shared policy groups and of the organisation's flows.

use serde_json::Value;
use tidegate_model::{Asset, Notice, Violation};

use crate::unresolved::{excuse, unresolved};

/// Checks the steps of an asset that was read from `document`.
#[must_use]
pub fn check_asset(document: &Value, asset: &Asset) -> (Vec<Violation>, Vec<Notice>) {
    let (mut violations, notices) = tidegate_policies::validate_asset(asset);
    excuse(document, &mut violations);
    (violations, notices)
}

/// Lists what keeps an asset that was read from `document` from being deployed.
#[must_use]
pub fn undeployable_asset(document: &Value, asset: &Asset) -> Vec<Violation> {
    let mut reasons = tidegate_policies::undeployable_asset(asset);
    let runs = |reason: &Violation| {
        ["steps[", "flows["]
            .iter()
            .any(|list| reason.path.starts_with(list))
    };
    reasons.extend(unresolved(document).into_iter().filter(runs));
    reasons
}
