//! Derives events from the change of a record, so that no way to write it can omit one.

use serde::Deserialize;
use tidegate_control_admin_core::PlanSummary;
use tidegate_model::notifier::EventType;
use tidegate_state::{ApiRecord, SubscriptionRecord, SubscriptionStatus};

/// Returns the events of a draft that is written again.
pub(super) fn of_api(before: &ApiRecord, after: &ApiRecord) -> Vec<EventType> {
    let is_updated = before.document != after.document;
    let is_deprecated_now = is_updated && is_deprecated(after) && !is_deprecated(before);
    occurred([
        (is_updated, EventType::ApiUpdated),
        (is_deprecated_now, EventType::ApiDeprecated),
        (before.started != after.started, of_api_state(after.started)),
    ])
}

pub(super) fn of_api_state(is_started: bool) -> EventType {
    if is_started {
        EventType::ApiStarted
    } else {
        EventType::ApiStopped
    }
}

/// Returns whether a person approves the subscriptions of a plan, and these rest on the credentials of an application.
pub(super) fn approves_credentials(plan: &PlanSummary) -> bool {
    !plan.is_automatic && ["jwt", "oauth2", "mtls"].contains(&plan.security.as_str())
}

fn is_deprecated(api: &ApiRecord) -> bool {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Lifecycle {
        lifecycle_state: String,
    }
    serde_json::from_slice(&api.document)
        .is_ok_and(|found: Lifecycle| found.lifecycle_state.eq_ignore_ascii_case("deprecated"))
}

/// Returns the events of a subscription and its keys; `before` is `None` for a new one.
pub fn of_subscription(
    before: Option<&SubscriptionRecord>,
    after: &SubscriptionRecord,
) -> Vec<EventType> {
    use SubscriptionStatus::{Accepted, Closed, Paused, Pending, Rejected};
    let Some(before) = before else {
        return occurred([
            (true, EventType::SubscriptionNew),
            (after.status() == Accepted, EventType::SubscriptionAccepted),
        ]);
    };
    let (was, is) = (before.status(), after.status());
    let has_failed = |record: &SubscriptionRecord| {
        record
            .webhook
            .as_ref()
            .is_some_and(|webhook| !webhook.failure_cause.is_empty())
    };
    let kept_keys = || {
        after
            .keys
            .iter()
            .filter_map(|key| Some((before.keys.iter().find(|old| old.id == key.id)?, key)))
    };
    let is_renewed = was == is && kept_keys().count() < after.keys.len();
    occurred([
        (
            (was, is) == (Pending, Accepted),
            EventType::SubscriptionAccepted,
        ),
        (
            (was, is) == (Paused, Accepted),
            EventType::SubscriptionResumed,
        ),
        (was != is && is == Rejected, EventType::SubscriptionRejected),
        (was != is && is == Paused, EventType::SubscriptionPaused),
        (was != is && is == Closed, EventType::SubscriptionClosed),
        (
            before.plan_id != after.plan_id,
            EventType::SubscriptionTransferred,
        ),
        (
            has_failed(after) && !has_failed(before),
            EventType::SubscriptionFailed,
        ),
        (is_renewed, EventType::ApiKeyRenewed),
        (
            kept_keys().any(|(old, key)| old.revoked_ms != key.revoked_ms),
            EventType::ApiKeyRevoked,
        ),
        // A renewal sets the expiry of the older keys.
        (
            !is_renewed && kept_keys().any(|(old, key)| old.expires_ms != key.expires_ms),
            EventType::ApiKeyExpired,
        ),
    ])
}

fn occurred(candidates: impl IntoIterator<Item = (bool, EventType)>) -> Vec<EventType> {
    candidates
        .into_iter()
        .filter_map(|(has_occurred, event)| has_occurred.then_some(event))
        .collect()
}
