//! Reports on the webhooks of this edge, each small enough for one message.

use tidegate_edge_http::{LiveConfig, Webhooks};
use tidegate_proto::report::v1::{WebhookAttempt, WebhookChange, WebhookDeliveries, WebhookReport};
use tidegate_sync::limits::shorten;

const ACTIVE_MAX: usize = 50_000;
const CHANGES_MAX: usize = 1000;

pub(super) fn report(webhooks: &Webhooks, live: &LiveConfig) -> WebhookReport {
    let snapshot = live.load().filter(|_| !webhooks.is_draining());
    let plans = snapshot
        .iter()
        .flat_map(|snapshot| snapshot.push_apis())
        .flat_map(|served| &served.api.push_plans);
    let (mut active_subscriptions, changes) = webhooks.report();
    active_subscriptions.truncate(ACTIVE_MAX);
    let changes = changes
        .into_iter()
        .take(CHANGES_MAX)
        .map(|change| WebhookChange {
            subscription_id: change.subscription,
            epoch: change.epoch,
            failure_cause: shorten(&change.failure.unwrap_or_default()),
            is_replay_started: change.is_replay_started,
        });
    WebhookReport {
        process_id: webhooks.process_id().to_owned(),
        available_plans: plans.map(|plan| plan.info.id.to_string()).collect(),
        active_subscriptions,
        changes: changes.collect(),
    }
}

pub(super) fn deliveries(webhooks: &Webhooks, subscription: &str) -> WebhookDeliveries {
    let (attempts, outage) = webhooks.deliveries(subscription).unwrap_or_default();
    let attempts = attempts.into_iter().map(|attempt| WebhookAttempt {
        webhook_id: attempt.webhook_id.to_string(),
        attempt: attempt.number,
        started_ms: attempt.started_ms,
        duration_ms: attempt.duration_ms,
        status: attempt.status.into(),
        error: shorten(&attempt.error),
        outcome: attempt.outcome.to_owned(),
    });
    WebhookDeliveries {
        attempts: attempts.collect(),
        outage: shorten(&outage),
    }
}
