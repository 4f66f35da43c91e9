//! Validates a canonical document into a storable draft, with every check that needs no edge.

use std::collections::BTreeSet;

use bytes::Bytes;
use serde_json::Value;
use tidegate_check::Checked;
use tidegate_control_access::{Principal, Target};
use tidegate_model::{
    Api, Notice, Violation,
    access::Action,
    validate::{ListenerClaim, check_api, listener_claims},
};
use tidegate_state::{ApiRecord, ResourceKind, level, op::PutApi, query};

use super::{claims, closed_plans::ClosedPlans, definition::text};
use crate::{AdminError, PreparedWrite, assets::Groups, lookup};

/// A document that passed all checks.
#[derive(Debug)]
pub(super) struct CheckedDraft {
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
pub(super) fn check(
    groups: Groups<'_>,
    principal: &Principal<'_>,
    mut document: Value,
    started: bool,
    batch_claims: &[ListenerClaim],
) -> Result<Result<CheckedDraft, Vec<Violation>>, AdminError> {
    let api_id = text(&document, "id").unwrap_or_default();
    let Some(stored) = query::api(groups.state, groups.environment, api_id)? else {
        return check_content(groups, principal, document, started, batch_claims);
    };
    if let Some(violation) = changed_type(&lookup::type_and_plans(&stored.value)?, &document) {
        return Ok(Err(vec![violation]));
    }
    let closed = ClosedPlans::of(&stored.value)?;
    let notices = closed.enforce(&mut document);
    let level = query::feature_level(groups.state)?;
    let checked = check_content(groups, principal, document, started, batch_claims)?;
    Ok(checked.map(|mut checked| {
        checked.notices.extend(notices);
        if level >= level::CLOSED_PLANS {
            checked.record.removed_closed_plans = closed.missing_from(&checked.document);
        }
        checked
    }))
}

/// Subscriptions, keys and history of an API depend on its type.
fn changed_type(stored: &Value, document: &Value) -> Option<Violation> {
    let [before, after] = [stored, document].map(|api| text(api, "type").unwrap_or("proxy"));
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
    let api_id = document
        .get("id")
        .and_then(Value::as_str)
        .unwrap_or_default();
    let excess = claims::limit_violation(&own, batch_claims);
    let mut others = Vec::new();
    if excess.is_none() {
        others = claims::competing_claims(state, environment, api_id, &own)?;
        for other in &mut others {
            if !principal.may(
                &Target::api(environment, &other.api_id),
                "DEFINITION",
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
    let record = ApiRecord {
        id: api.id.as_str().to_owned(),
        name: api.name.clone(),
        document: to_bytes(&document)?,
        started,
        claims: stored_claims(&api),
        plan_ids: api
            .plans
            .iter()
            .map(|plan| plan.id.as_str().to_owned())
            .collect(),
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

/// Returns the listener claims of a valid document.
pub(crate) fn claims_of(document: &Value) -> Vec<ListenerClaim> {
    let api = check_api(&listener_fields(document), &[]).api;
    api.as_ref().map(listener_claims).unwrap_or_default()
}

/// Returns the fields that determine a document's listener claims. The whole document is validated
/// later, once conflicts are known.
fn listener_fields(document: &Value) -> Value {
    let fields = ["id", "name", "listeners"].into_iter();
    let fields = fields.filter_map(|name| Some((name.to_owned(), document.get(name)?.clone())));
    Value::Object(fields.collect())
}

/// Returns the listener claims of an API in stored form.
fn stored_claims(api: &Api) -> Vec<String> {
    let claims = listener_claims(api);
    let claims: BTreeSet<_> = claims.iter().map(claims::text).collect();
    claims.into_iter().collect()
}

/// Adds a validated draft to a write. `revision` is that of the stored draft it was checked
/// against, or 0 if none.
pub(super) fn put(
    write: &mut PreparedWrite,
    environment: &str,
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

/// Serialises a document for storage.
pub(crate) fn to_bytes(document: &Value) -> Result<Bytes, AdminError> {
    serde_json::to_vec(document)
        .map(Bytes::from)
        .map_err(|error| AdminError::Internal(format!("cannot serialise a document: {error}")))
}
