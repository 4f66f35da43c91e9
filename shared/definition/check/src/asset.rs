//! Validation of shared policy groups and organisation flows.

use serde_json::Value;
use tidegate_model::{Asset, Kind, Notice, Violation};
use tidegate_policies::secrets::{find_keys, find_secrets, redact_violations};

use crate::{
    guards, misspelt_fields, shell_variables,
    supported::unprintable_names,
    unresolved::{suppress_unresolved, unresolved},
    unused::UnusedParts,
};

/// Checks the steps of an asset that was read from `document`.
#[must_use]
pub fn check_asset(document: &Value, asset: &Asset) -> (Vec<Violation>, Vec<Notice>) {
    let (mut violations, mut notices) = tidegate_policies::validate_asset(asset);
    notices.extend(guards::asset_notices(document, asset));
    suppress_unresolved(document, &mut violations);
    let kind = match asset {
        Asset::SharedPolicyGroup(_) => Kind::SharedPolicyGroup,
        Asset::Dictionary(_) => Kind::Dictionary,
        Asset::Organization(_) => Kind::Organization,
    };
    notices.extend(UnusedParts::of_asset(asset).take_warnings(kind, document, &mut violations));
    redact_violations(kind, document, &mut violations);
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
    reasons.extend(shell_variables::undeployable(asset.kind().kind(), document));
    reasons.extend(misspelt_fields::undeployable(asset.kind().kind(), document));
    reasons.extend(unprintable_names(document));
    let of_guards = guards::of_asset(document, asset, &reasons);
    reasons.extend(of_guards);
    if matches!(asset, Asset::Organization(_)) {
        // One missing secret would stop every API, or let them run without these flows.
        let expected = "no secret: the organisation's flows accept none";
        let secrets = find_secrets(document, &|_, _| true).into_iter().flatten();
        reasons.extend(secrets.map(|field| Violation::new(field.path, "#secrets", expected)));
        let keys = find_keys(document, &|_, part| {
            part.get("enabled") != Some(&Value::Bool(false))
        })
        .into_iter();
        reasons.extend(keys.map(|field| Violation::new(field.path, field.key.as_str(), expected)));
    }
    reasons
}
