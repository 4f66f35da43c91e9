//! Runs the checks whose findings block a deployment if they are about a guard.

use serde_json::Value;
use tidegate_model::{Api, Asset, Kind, Notice, Violation, manifests::ineffective_settings};
use tidegate_policies::{Guards, expression_notices};

use crate::{
    never_matching::check_selectors, property_reads::empty_blacklists, unmatched::check_methods,
};

/// Lists the protections of an API that would silently not run, except those with one of the `known` blockers.
pub(crate) fn of_api(document: &Value, api: &Api, known: &[Violation]) -> Vec<Violation> {
    let mut notices = document_notices(Kind::Api.manifest_kind(), document);
    for (path, flow) in api.all_flows() {
        check_selectors(flow, &path, &mut notices);
    }
    notices.extend(empty_blacklists(api));
    Guards::of_api(api).blockers(&notices, known)
}

/// The same for a shared policy group or the organisation.
pub(crate) fn of_asset(document: &Value, asset: &Asset, known: &[Violation]) -> Vec<Violation> {
    Guards::of_asset(asset).blockers(&asset_notices(document, asset), known)
}

/// Returns the findings about an asset that do not come from its policies.
pub(crate) fn asset_notices(document: &Value, asset: &Asset) -> Vec<Notice> {
    let mut notices = document_notices(asset.kind().manifest_kind(), document);
    if let Asset::Organization(organization) = asset {
        for (index, flow) in organization.flows.iter().enumerate() {
            check_selectors(flow, &format!("flows[{index}]"), &mut notices);
        }
    }
    notices
}

fn document_notices(kind: &str, document: &Value) -> Vec<Notice> {
    let mut notices = expression_notices(document);
    notices.extend(ineffective_settings(kind, document));
    check_methods(document, &mut notices);
    notices
}
