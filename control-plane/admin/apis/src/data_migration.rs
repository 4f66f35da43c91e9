//! Completes the message APIs and reviews that release 0.1.0 has stored.

use tidegate_control_admin_core::{AdminError, PreparedWrite, lookup, paging};
use tidegate_control_rights::decode;
use tidegate_model::{ObjectKind, data_migration::lacks_group_scope};
use tidegate_state::{
    ApiId, AssetKind, Collection as _, EnvironmentId, Precondition, ResourceKind, StateReader, Txn,
    query,
};

use crate::{
    apis::state_change,
    review_state::{self, REVIEWS, Review, State},
};

/// Returns a transaction for each running message API whose object lacks the scope of its consumer groups.
///
/// Edges of this release add the scope as they read the object. Those of 0.4.0 do not, and without it they would declare
/// queues and subscribe to MQTT topics in another way than the edges beside them.
pub fn migrate_message_apis(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<Txn>, AdminError> {
    let kind = ObjectKind::Api.as_str();
    let mut deployed = Vec::new();
    paging::for_each(
        |after| query::live_of_kind(state, environment, kind, after, query::PAGE_MAX),
        |live| deployed.push(live),
    )?;
    let mut transactions = Vec::new();
    for live in deployed {
        let hash = &live.value.object_hash;
        let id = &live.value.api_id;
        if query::object(state, &query::hash_of(hash)?)?
            .is_some_and(|stored| lacks_group_scope(&stored))
            && let Some(api) = query::api(state, environment, id)?
        {
            let object = lookup::object(state, hash)?;
            let unchanged = |kind, id, revision| Precondition {
                kind,
                environment: environment.clone(),
                id,
                revision,
            };
            transactions.push(Txn {
                preconditions: vec![
                    unchanged(ResourceKind::Api, id.to_string(), api.revision),
                    unchanged(ResourceKind::Live, format!("{kind}/{id}"), live.revision),
                ],
                ops: vec![state_change(environment, id, Some(object), api.value.started)?.into()],
                // This is no edit, so the API keeps its last author and time.
                actor: api.actor,
                time_ms: api.updated_ms,
                ..Txn::default()
            });
        }
    }
    Ok(transactions)
}

/// Returns a write for each review that covers versions of shared policy groups without recording them.
///
/// It covers the deployed version of a group if that was stored and deployed before the review, or before a deployment
/// that the review has accepted.
pub fn migrate_reviews(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<PreparedWrite>, AdminError> {
    let mut reviews = Vec::new();
    paging::for_each(
        |after| REVIEWS.list(state, environment, after, query::PAGE_MAX),
        |stored| reviews.push(stored),
    )?;
    let mut writes = Vec::new();
    for stored in reviews {
        let id = ApiId::unchecked(&stored.value.id);
        let before: Review = decode(&stored.value)?;
        let mut review = before.clone();
        record_reviewed_groups(state, environment, &id, &mut review)?;
        record_accepted_groups(state, environment, &id, &mut review)?;
        if review != before {
            writes.push(PreparedWrite {
                preconditions: vec![REVIEWS.precondition(environment, &id, stored.revision)],
                ops: vec![review.put_op(environment, &id)],
                ..PreparedWrite::default()
            });
        }
    }
    Ok(writes)
}

fn record_reviewed_groups(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api_id: &ApiId,
    review: &mut Review,
) -> Result<(), AdminError> {
    if review.groups.is_empty()
        && matches!(review.state, State::InReview | State::ReviewOk)
        && let Some(api) = query::api(state, environment, api_id)?
    {
        for (group, version) in review_state::of_draft(state, environment, &api.value)? {
            if is_unchanged_since(state, environment, &group, review.time_ms)? {
                review.groups.insert(group, version);
            }
        }
    }
    Ok(())
}

fn record_accepted_groups(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api_id: &ApiId,
    review: &mut Review,
) -> Result<(), AdminError> {
    for number in review.accepted.keys() {
        let Some(deployment) = query::deployment(state, environment, api_id, *number)? else {
            continue;
        };
        let object = lookup::object(state, &deployment.object_hash)?;
        for group in object.groups.into_values() {
            if !review.accepted_groups.contains_key(&group)
                && is_unchanged_since(state, environment, &group, deployment.created_ms)?
                && let Some((version, _author)) = review_state::version(state, environment, &group)?
            {
                review.accepted_groups.insert(group, version);
            }
        }
    }
    Ok(())
}

/// Returns whether a group was last stored and deployed before `time_ms`.
fn is_unchanged_since(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    id: &str,
    time_ms: u64,
) -> Result<bool, AdminError> {
    let kind = AssetKind::SharedPolicyGroup;
    let draft = kind.get(state, environment, id)?;
    let stored = draft.zip(query::live(state, environment, kind.name(), id)?);
    Ok(stored.is_some_and(|(draft, live)| draft.updated_ms.max(live.updated_ms) < time_ms))
}
