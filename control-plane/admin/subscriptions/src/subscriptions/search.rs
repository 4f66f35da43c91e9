//! Subscription search with offset pagination.

use std::cmp::Reverse;

use tidegate_control_admin_core::{AdminError, lookup, paging};
use tidegate_proto::admin::v1::{SearchSubscriptionsRequest, SearchSubscriptionsResponse};
use tidegate_state::{EnvironmentId, StateReader, SubscriptionRecord, query};

use super::{render, render::Names};

/// Page size when reading subscriptions.
const PAGE: usize = 500;

pub(super) fn search(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    request: &SearchSubscriptionsRequest,
    revision: u64,
) -> Result<SearchSubscriptionsResponse, AdminError> {
    let api_id = lookup::api(state, environment, &request.api)?.value.id;
    let holder = match request.key.as_str() {
        "" => None,
        key => match lookup::find_key(state, environment, key) {
            Ok((holder, _)) => Some(holder.value.id),
            // An unknown key is an empty result, not an error.
            Err(AdminError::NotFound { .. }) => return Ok(SearchSubscriptionsResponse::default()),
            Err(other) => return Err(other),
        },
    };
    let is_any =
        |allowed: &[String], id: &str| allowed.is_empty() || allowed.iter().any(|one| one == id);
    let matches = |record: &SubscriptionRecord| {
        holder.as_ref().is_none_or(|holder| *holder == record.id)
            && is_any(&request.plans, &record.plan_id)
            && is_any(&request.applications, &record.application_id)
            && (request.statuses.is_empty()
                || request
                    .statuses
                    .contains(&render::status(record.status()).into()))
    };
    let mut found = Vec::new();
    paging::for_each(
        |after| query::subscriptions_of_api(state, environment, &api_id, after, PAGE),
        |subscription| {
            if matches(&subscription.value) {
                let created_ms = subscription
                    .value
                    .original_created_ms
                    .unwrap_or(subscription.created_ms);
                found.push((Reverse(created_ms), subscription.value.id));
            }
        },
    )?;
    found.sort();
    let (found, total_size) = paging::by_offset(found, request.skip, request.page_size);
    let mut names = Names::new(state, environment);
    let subscriptions = found.into_iter().map(|(_, id)| {
        let stored = lookup::subscription(state, environment, &id)?;
        render::subscription(&mut names, &stored)
    });
    Ok(SearchSubscriptionsResponse {
        revision,
        subscriptions: subscriptions.collect::<Result<_, AdminError>>()?,
        total_size,
    })
}
