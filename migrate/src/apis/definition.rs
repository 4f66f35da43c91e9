//! Reads and checks the definitions of an API.

use serde_json::{Value, json};
use tidegate_check::edition::{safe_default_differences, write_safe_defaults};
use tidegate_migration_item::CONTENT_FIELDS;
use tidegate_model::{
    Api, Kind, Notice, NoticeCode, SourceDocument, Violation,
    api::PlanStatus,
    deployed_part::{deployed_part, is_management_field, is_served, map_to_draft},
    document::{ANY_TOKEN_TYPE, recognise},
    is_same_label,
    release::SUPPORTED,
    validate::operator_templates,
};

use super::{
    dependencies::Dependencies,
    findings::Findings,
    json::{copy, list, list_mut, remove, retain, set, sort, text},
    versions::{self, Checked, Version},
};

/// Memberships move as grants. The other fields describe Gravitee's own state.
const DROPPED_FIELDS: &[&str] = &[
    "members",
    "groups",
    "primaryOwner",
    "_links",
    "definitionContext",
    "deployedAt",
    "originContext",
    "state",
    "updatedAt",
    "workflowState",
    "x-tidegate-envelope",
];

/// Returns the canonical form of an export or of a gateway's definition, or reports why `subject` has none.
pub(super) fn read(subject: &str, written: &Value, findings: &mut Findings<'_>) -> Option<Value> {
    let mut api = match recognise(written.clone()) {
        Ok(SourceDocument::Api(api)) => api,
        other => {
            let violations = other
                .err()
                .unwrap_or_else(|| vec![Violation::new("", "", "a v2 or v4 definition")]);
            versions::report_invalid(subject, &violations, findings);
            return None;
        }
    };
    if is_same_label(text(written, "execution_mode"), "v4-emulation-engine") {
        // The conversion as such changes nothing for an API that already ran on the v4 engine.
        api.notices
            .retain(|notice| notice.code != NoticeCode::Converted || !notice.path.is_empty());
    }
    let mut document = api.canonical;
    api.notices
        .retain(|notice| !remove_difference(&mut document, notice));
    findings.notices(&api.notices);
    for group in list_mut(&mut document, "endpointGroups") {
        // From an OpenAPI document, Gravitee 4.6.0 stores the schema of this configuration in its place.
        if group.pointer("/sharedConfiguration/$schema").is_some() {
            remove(group, &["sharedConfiguration"]);
        }
    }
    remove(&mut document, DROPPED_FIELDS);
    for plan in list_mut(&mut document, "plans") {
        remove(plan, &["updatedAt", "needRedeployAt"]);
    }
    for entry in list_mut(&mut document, "metadata") {
        // It means the default, and Gravitee would not import it again.
        if entry.get("value").is_some_and(|value| value == "") {
            remove(entry, &["value"]);
        }
    }
    // Gravitee lists these in no fixed order, and an unchanged API must give the same item.
    for (field, by) in [("pages", "id"), ("apiMedia", "hash"), ("metadata", "key")] {
        sort(&mut document, field, by);
    }
    Some(document)
}

/// Returns whether a notice needs no report, because the document has been changed to behave as in Gravitee.
fn remove_difference(document: &mut Value, notice: &Notice) -> bool {
    let pointer = format!("/{}", notice.path.replace(['.', '['], "/").replace(']', ""));
    if notice.message == ANY_TOKEN_TYPE
        && let Some(configuration) = document.pointer_mut(&pointer)
    {
        let types = json!({"enabled": true, "expectedValues": ["JWT", "at+jwt"], "ignoreCase": true, "ignoreMissing": true});
        set(configuration, "tokenTypValidation", types);
        return true;
    }
    let schema = pointer
        .rsplit_once('/')
        .map(|(object, _)| format!("{object}/$schema"));
    notice.code == NoticeCode::UnknownField
        && pointer.starts_with("/endpointGroups/")
        && schema.is_some_and(|schema| document.pointer(&schema).is_some())
}

/// Completes a gateway's definition with the fields that change without a deployment, except pages and media.
pub(super) fn complete(deployed: &mut Value, draft: &Value) {
    copy(draft, deployed, |field| {
        matches!(field, "id" | "name" | "apiVersion")
            || (is_management_field(field) && !CONTENT_FIELDS.contains(&field))
    });
}

/// Runs the checks that a node runs when it stores and deploys a definition.
pub(super) fn check(
    mut document: Value,
    dependencies: &Dependencies,
    findings: &mut Findings<'_>,
) -> Checked {
    let mut checked = tidegate_check::check(&as_stored(Kind::Api, &document), &[]);
    // Some checks run only once others have passed.
    while !checked.violations.is_empty()
        && remove_invalid_staging_plans(&mut document, &checked.violations, findings)
    {
        checked = tidegate_check::check(&as_stored(Kind::Api, &document), &[]);
    }
    if !checked.violations.is_empty() {
        return Err(checked.violations);
    }
    findings.notices(&checked.notices);
    findings.notices(&safe_default_differences(Kind::Api, &document));
    let definition = deployed_part(&as_stored(Kind::Api, &document));
    let mut blockers = operator_templates(&definition);
    match Api::from_canonical(&definition) {
        Ok(api) => {
            let shared = dependencies.check(&api);
            findings.notices(&shared.notices);
            blockers.extend(tidegate_check::undeployable(&definition, &api));
            blockers.extend(shared.undeployable);
        }
        Err(violations) => blockers.extend(violations),
    }
    // Gravitee serves no API without a plan either, so that needs no work.
    blockers.retain(|violation| violation.path != "plans");
    let blockers = map_to_draft(&document, blockers);
    for (position, plan) in list(&document, "plans").iter().enumerate() {
        checked
            .notices
            .retain(|notice| is_served(plan) || !is_in_plan(&notice.path, position));
    }
    Ok(Version::new(document, blockers, &checked.notices))
}

/// Returns a canonical document with the safe defaults, which the node writes.
pub(super) fn as_stored(kind: Kind, document: &Value) -> Value {
    let mut stored = document.clone();
    write_safe_defaults(kind, &mut stored, SUPPORTED);
    stored
}

/// Removes the invalid plans that no gateway serves yet, so that their API still moves. Returns whether there were any.
fn remove_invalid_staging_plans(
    document: &mut Value,
    violations: &[Violation],
    findings: &mut Findings<'_>,
) -> bool {
    let count = list(document, "plans").len();
    retain(document, "plans", |position, plan| {
        if text(plan, "status") != PlanStatus::Staging.as_str() {
            return true;
        }
        let own: Vec<_> = violations
            .iter()
            .filter(|violation| is_in_plan(&violation.path, position))
            .cloned()
            .collect();
        let consequence = format!(
            "the undeployed plan {:?} does not move until this is corrected in Gravitee",
            text(plan, "name")
        );
        findings.violations("plan-left-out", &consequence, &own);
        own.is_empty()
    });
    list(document, "plans").len() < count
}

fn is_in_plan(path: &str, position: usize) -> bool {
    path.starts_with(&format!("plans[{position}]"))
}
