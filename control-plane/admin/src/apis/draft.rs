//! From a canonical document to a draft that may be stored: every check that needs no edge.

use std::collections::BTreeSet;

use bytes::Bytes;
use serde_json::Value;
use tidegate_check::Checked;
use tidegate_model::{
    Api, Notice, Violation,
    validate::{ListenerClaim, check_api, listener_claims},
};
use tidegate_state::{ApiRecord, ResourceKind, level, op::PutApi, query};

use super::{claims, closed_plans::ClosedPlans, definition::text};
use crate::{Decision, Fault, assets::Groups, lookup};

/// A document that passed all checks.
#[derive(Debug)]
pub(super) struct CheckedDraft {
    pub record: ApiRecord,
    pub document: Value,
    pub claims: Vec<ListenerClaim>,
    /// Remarks on policy configurations, and on plans that stay closed.
    pub notices: Vec<Notice>,
}

/// Checks `document` against the model, the policies, the environment of `groups` and `also`, the claims of
/// documents that are stored together with it. All violations are reported, not the first.
///
/// Every write of a draft passes here, so this also enforces what an update cannot change: the type of the API stays, and
/// closed plans stay closed.
pub(super) fn check(
    groups: Groups<'_>,
    mut document: Value,
    started: bool,
    also: &[ListenerClaim],
) -> Result<Result<CheckedDraft, Vec<Violation>>, Fault> {
    let api_id = text(&document, "id").unwrap_or_default();
    let Some(stored) = query::api(groups.state, groups.environment, api_id)? else {
        return check_content(groups, document, started, also);
    };
    if let Some(violation) = changed_type(&lookup::offer(&stored.value)?, &document) {
        return Ok(Err(vec![violation]));
    }
    let closed = ClosedPlans::of(&stored.value)?;
    let notices = closed.enforce(&mut document);
    let level = query::feature_level(groups.state)?;
    let checked = check_content(groups, document, started, also)?;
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
    document: Value,
    started: bool,
    also: &[ListenerClaim],
) -> Result<Result<CheckedDraft, Vec<Violation>>, Fault> {
    let Groups {
        state, environment, ..
    } = groups;
    let own = check_api(&listening(&document), &[]).api;
    let own = own.as_ref().map(stored_claims).unwrap_or_default();
    let api_id = document
        .get("id")
        .and_then(Value::as_str)
        .unwrap_or_default();
    let excess = claims::excess(&own, also);
    let mut others = Vec::new();
    if excess.is_none() {
        others = claims::rivals(state, environment, api_id, &own)?;
        others.extend(also.iter().cloned());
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

/// The members of a document that determine its listener claims. The whole is validated later, when conflicts are known.
fn listening(document: &Value) -> Value {
    let members = ["id", "name", "listeners"].into_iter();
    let members = members.filter_map(|name| Some((name.to_owned(), document.get(name)?.clone())));
    Value::Object(members.collect())
}

/// What an API listens on, as records hold it.
fn stored_claims(api: &Api) -> Vec<String> {
    let claims = listener_claims(api);
    let claims: BTreeSet<_> = claims.iter().map(claims::text).collect();
    claims.into_iter().collect()
}

/// Adds the writing of a checked draft to a decision. `revision` is that of the draft that the check relied on; 0 for none.
pub(super) fn put(decision: &mut Decision, environment: &str, draft: &CheckedDraft, revision: u64) {
    let record = draft.record.clone();
    decision.relies_on(ResourceKind::Api, environment, &record.id, revision);
    let environment = environment.to_owned();
    decision.ops.push(
        PutApi {
            environment,
            record,
        }
        .into(),
    );
}

/// The stored form of a document.
pub(crate) fn to_bytes(document: &Value) -> Result<Bytes, Fault> {
    serde_json::to_vec(document)
        .map(Bytes::from)
        .map_err(|error| Fault::Internal(format!("a document does not serialise: {error}")))
}
