//! Starts and stops the webhook tasks of one worker as the configuration changes.

use std::{
    collections::HashMap,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    rc::Rc,
    sync::Arc,
};

use tidegate_edge_messages::{DeliveryState, PushTask};
use tidegate_model::{SubscriptionId, SubscriptionObject, webhook::WebhookObject};
use tokio_util::sync::DropGuard;

use super::{admit::NewerInfo, task};
use crate::{
    compile::{CompiledApi, CompiledSnapshot, ServedApi},
    exchange::HttpWorker,
};

/// A subscription whose lease this worker has. Dropping it stops its task.
struct Held {
    subscription: Arc<SubscriptionObject>,
    api: Arc<CompiledApi>,
    newer_info: NewerInfo,
    /// Keeps a failure and the recent attempts after the task has finished.
    _state: Arc<DeliveryState>,
    _stop: DropGuard,
}

/// Runs until the worker drains.
pub(in crate::exchange) async fn supervise(worker: Rc<HttpWorker>) {
    let (mut changes, mut held) = (worker.live.subscribe(), HashMap::new());
    // Kept only while there are webhooks, because a configuration can be large.
    let mut previous: Option<Arc<CompiledSnapshot>> = None;
    loop {
        if let Some(snapshot) = worker.live.load() {
            let has_same_platform = previous
                .is_some_and(|previous| previous.shared.has_same_platform(&snapshot.shared));
            held = reconcile(&worker, &snapshot, held, has_same_platform);
            previous = (!held.is_empty()).then_some(snapshot);
        }
        if worker
            .draining
            .run_until_cancelled(changes.changed())
            .await
            .is_none()
        {
            return;
        }
    }
}

fn reconcile(
    worker: &Rc<HttpWorker>,
    snapshot: &CompiledSnapshot,
    mut before: HashMap<SubscriptionId, Held>,
    has_same_platform: bool,
) -> HashMap<SubscriptionId, Held> {
    let mut after = HashMap::with_capacity(before.len());
    for served in snapshot.push_apis() {
        for subscription in served.subscriptions.sources() {
            let Some(webhook) = subscription
                .webhook
                .as_deref()
                .filter(|webhook| is_own(worker, served, subscription, webhook))
            else {
                continue;
            };
            let state = worker
                .context
                .settings
                .webhooks
                .follow(subscription.id.as_str(), webhook);
            let current = before.remove(&subscription.id).filter(|held| {
                has_same_platform
                    && Arc::ptr_eq(&held.api, &served.api)
                    && is_same_version(&held.subscription, subscription)
            });
            if let Some(held) =
                current.or_else(|| start(worker, snapshot, served, subscription, state))
            {
                held.newer_info.set(Some(Arc::clone(&served.info)));
                after.insert(subscription.id.clone(), held);
            }
        }
    }
    after
}

/// Whether this edge holds the lease and serves the plan, and the subscription falls to this worker.
fn is_own(
    worker: &HttpWorker,
    served: &ServedApi,
    subscription: &SubscriptionObject,
    webhook: &WebhookObject,
) -> bool {
    let workers = worker.workers as u64;
    let hash = || BuildHasherDefault::<DefaultHasher>::new().hash_one(&subscription.id);
    webhook.lease.edge == worker.context.node.id.as_str()
        && hash() % workers == worker.metrics.number() as u64 % workers
        && served
            .api
            .push_plans
            .iter()
            .any(|plan| plan.info.id.as_str() == subscription.plan.as_str())
}

/// The start of a replay, or a message to skip, is removed once the task has reached it, which is no reason to restart that.
fn is_same_version(old: &Arc<SubscriptionObject>, new: &Arc<SubscriptionObject>) -> bool {
    let without_replay = |subscription: &SubscriptionObject| {
        let mut subscription = subscription.clone();
        subscription
            .webhook
            .iter_mut()
            .for_each(|webhook| (webhook.replay_from_ms, webhook.skip_position) = (None, None));
        subscription
    };
    old == new || without_replay(old) == without_replay(new)
}

fn start(
    worker: &Rc<HttpWorker>,
    snapshot: &CompiledSnapshot,
    served: &ServedApi,
    subscription: &Arc<SubscriptionObject>,
    state: Arc<DeliveryState>,
) -> Option<Held> {
    let (stop, newer_info) = (worker.draining.child_token(), NewerInfo::default());
    let task = PushTask {
        api: Arc::clone(served.api.protocol.messages()?),
        subscription: Arc::clone(subscription),
        key: Arc::clone(snapshot.shared.sealing_key()?),
        state: Arc::clone(&state),
        pools: worker.pools.clone(),
        networks: worker.context.settings.webhook_networks.clone(),
        stop: stop.clone(),
    };
    let lease = subscription.webhook.as_ref()?.lease.clone();
    worker.messages.spawn(task::run(
        Rc::clone(worker),
        task,
        lease,
        Rc::clone(&newer_info),
    ));
    Some(Held {
        subscription: Arc::clone(subscription),
        api: Arc::clone(&served.api),
        newer_info,
        _state: state,
        _stop: stop.drop_guard(),
    })
}
