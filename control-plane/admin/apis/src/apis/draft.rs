//! Validates a canonical document into a storable draft, with every check that needs no edge.

use std::collections::BTreeSet;

use serde_json::Value;
use tidegate_check::Checked;
use tidegate_control_admin_core::{
    AdminError, DraftSummary, PreparedWrite, definition::text, document_text::to_bytes, masks,
};
use tidegate_control_rights::{Principal, Target};
use tidegate_model::{
    Api, Notice, Violation,
    access::{Action, Permission},
    validate::{ListenerClaim, check_api, listener_claims},
};
use tidegate_state::{ApiId, ApiRecord, EnvironmentId, ResourceKind, op::PutApi, query};

use super::closed_plans::ClosedPlans;
use crate::{assets::Groups, claims, claims::listener_fields};

/// A document that passed all checks.
#[derive(Debug)]
pub struct CheckedDraft {
    pub record: ApiRecord,
    pub document: Value,
    pub claims: Vec<ListenerClaim>,
    /// Warnings about policy configurations and plans that stay closed.
    pub notices: Vec<Notice>,
}

/// Validates `document` against the model, the policies, the environment of `groups`, and
/// `batch_claims`, the claims of documents stored together with it. Reports all violations.
///
/// Every draft write passes through here, so this also enforces that the API type does not change
/// and that closed plans stay closed.
pub fn check(
    groups: Groups<'_>,
    principal: &Principal<'_>,
    mut document: Value,
    started: bool,
    batch_claims: &[ListenerClaim],
) -> Result<Result<CheckedDraft, Vec<Violation>>, AdminError> {
    let masks = masks::violations(&document);
    if !masks.is_empty() {
        return Ok(Err(masks));
    }
    let api_id = text(&document, "id").unwrap_or_default();
    let mut closed = ClosedPlans::default();
    if let Some(stored) = query::api(groups.state, groups.environment, &ApiId::unchecked(api_id))? {
        if let Some(violation) = changed_type(&DraftSummary::of(&stored.value)?.kind, &document) {
            return Ok(Err(vec![violation]));
        }
        closed = ClosedPlans::of(&stored.value)?;
    }
    let notices = closed.enforce(&mut document);
    let checked = check_content(groups, principal, document, started, batch_claims)?;
    Ok(checked.map(|mut checked| {
        checked.notices.extend(notices);
        checked.record.removed_closed_plans = closed.missing_from(&checked.document);
        checked.record.draft_closed_plan_ids = closed.reversible_in(&checked.document);
        checked
    }))
}

/// Subscriptions, keys and history of an API depend on its type.
fn changed_type(before: &str, document: &Value) -> Option<Violation> {
    let after = text(document, "type").unwrap_or("proxy");
    (!before.eq_ignore_ascii_case(after)).then(|| {
        let expected = format!(
            "{before}: the type of an API cannot change; delete the API first, or create another one"
        );
        Violation::new("type", format_args!("{after:?}"), expected)
    })
}

fn check_content(
    groups: Groups<'_>,
    principal: &Principal<'_>,
    document: Value,
    started: bool,
    batch_claims: &[ListenerClaim],
) -> Result<Result<CheckedDraft, Vec<Violation>>, AdminError> {
    let Groups {
        state, environment, ..
    } = groups;
    let own = check_api(&listener_fields(&document), &[]).api;
    let own = own.as_ref().map(stored_claims).unwrap_or_default();
    let api_id = text(&document, "id").unwrap_or_default();
    let excess = claims::limit_violation(&own, batch_claims);
    let mut others = Vec::new();
    if excess.is_none() {
        others = claims::competing_claims(state, environment, &ApiId::unchecked(api_id), &own)?;
        for other in &mut others {
            if !principal.may(
                &Target::api(environment, &ApiId::unchecked(&other.api_id)),
                Permission::Definition,
                Action::Read,
            )? {
                other.api_name.clear();
            }
        }
        others.extend(batch_claims.iter().cloned());
    }
    let Checked {
        api,
        mut violations,
        mut notices,
    } = tidegate_check::check(&document, &others);
    violations.extend(excess);
    let Some(api) = api else {
        return Ok(Err(violations));
    };
    if !violations.is_empty() {
        return Ok(Err(violations));
    }
    let (group_ids, missing) = groups.of_draft(&api)?;
    notices.extend(missing);
    notices.extend(groups.check(&api)?.into_warnings());
    let record = ApiRecord {
        id: api.id.clone(),
        name: api.name.clone(),
        document: to_bytes(&document)?,
        started,
        claims: stored_claims(&api),
        plan_ids: api.plans.iter().map(|plan| plan.id.clone()).collect(),
        tags: api.tags.iter().cloned().collect(),
        groups: group_ids,
        ..ApiRecord::default()
    };
    Ok(Ok(CheckedDraft {
        record,
        document,
        claims: listener_claims(&api),
        notices,
    }))
}

/// Returns the listener claims of an API in stored form.
fn stored_claims(api: &Api) -> Vec<String> {
    let claims = listener_claims(api);
    let claims: BTreeSet<_> = claims.iter().map(claims::text).collect();
    claims.into_iter().collect()
}

/// Adds a validated draft to a write. `revision` is that of the stored draft it was checked
/// against, or 0 if none.
pub fn put(
    write: &mut PreparedWrite,
    environment: &EnvironmentId,
    draft: &CheckedDraft,
    revision: u64,
) {
    let record = draft.record.clone();
    write.require_revision(ResourceKind::Api, environment, &record.id, revision);
    let environment = environment.to_owned();
    write.ops.push(
        PutApi {
            environment,
            record,
        }
        .into(),
    );
}
