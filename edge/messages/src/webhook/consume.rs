//! Reads the messages of one subscription from its broker, and passes them to their deliveries.

use std::{
    rc::Rc,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::{Duration, Instant},
};

use futures::{FutureExt as _, StreamExt as _, stream::FuturesOrdered};
use tidegate_edge_core::redactor::Redactor;
use tidegate_edge_transport::upstream::UpstreamPools;
use tidegate_model::{
    SubscriptionObject,
    api::{FailureClass, Qos, WebhookOptions},
    webhook::WebhookObject,
};
use tidegate_net::AllowedNetworks;
use tidegate_policy::{Exchange, Failure};
use tidegate_sealing::SealingKey;
use tidegate_tracer::Tracer;
use tokio_util::sync::CancellationToken;

use super::{
    DeliveryState,
    callback::Callback,
    delivery::{Deliverer, Undelivered},
    retries::Retries,
};
use crate::{
    MessageApi, MessageRequest, MessageWorker,
    api::WebhookEntrypoint,
    endpoint::{PushOptions, SubscriberKind},
    failures::{POSITION, describe, parameter},
    pipeline::{Event, Events, SubscribeOptions, subscribe},
};

/// A subscription that was open for this long has made progress, also without a message.
const STABLE_TIME: Duration = Duration::from_secs(60);

/// One version of a subscription whose lease this edge holds.
#[derive(Debug)]
pub struct PushTask {
    /// Its API.
    pub api: Arc<MessageApi>,
    /// The subscription.
    pub subscription: Arc<SubscriptionObject>,
    /// Opens its credentials.
    pub key: Arc<SealingKey>,
    /// Where its progress is recorded.
    pub state: Arc<DeliveryState>,
    /// The connections of the worker.
    pub pools: UpstreamPools,
    /// The addresses that may be called.
    pub networks: AllowedNetworks,
    /// Cancelled when no further request may start.
    pub stop: CancellationToken,
}

/// A subscription that has passed the request steps of its flows.
#[derive(Debug)]
pub struct PushRequest {
    /// What a request would bring.
    pub request: MessageRequest,
    /// The exchange that the steps have left.
    pub exchange: Box<Exchange>,
    /// Present if the API is traced.
    pub tracing: Option<(Tracer, Redactor)>,
}

/// Why messages no longer flow.
enum Interruption {
    Undelivered(Undelivered),
    /// Of the broker, a request step or the steps of a message.
    Failure(Box<Failure>),
}

const STOPPED: Interruption = Interruption::Undelivered(Undelivered::Stopped);

impl PushTask {
    fn subscribe_options(
        &self,
        webhook: &WebhookObject,
        options: &WebhookOptions,
        concurrency: u16,
    ) -> SubscribeOptions<'static> {
        let push = PushOptions {
            since_ms: webhook.since_ms,
            start_position: webhook.start_position.clone(),
            replay_from_ms: self.state.replay_from_ms(),
            concurrency,
            backlog: Arc::clone(&self.state.backlog),
        };
        let (state, epoch) = (Arc::clone(&self.state), webhook.lease.epoch);
        let waiting = Arc::clone(&self.state);
        SubscribeOptions {
            report_wait: Box::new(move |cause| {
                waiting.set_outage(cause);
            }),
            skip: Some(Box::new(move |position| state.take_skip(epoch, position))),
            keeps_originals: options.dead_letter_on.contains(&FailureClass::Exception),
            ..SubscribeOptions::new(options.qos, None, SubscriberKind::Push(Box::new(push)))
        }
    }

    pub(super) fn report_outage(&self, cause: &str) {
        if self.state.set_outage(cause.to_owned()) {
            tracing::warn!(
                subscription = self.subscription.id.as_str(),
                cause,
                "a webhook is interrupted; trying again"
            );
        }
    }
}

impl MessageWorker {
    /// Delivers a subscription until it must stop or has failed; an outage of its broker is retried without a limit.
    /// `admit` runs the request steps for its channel, each time before it subscribes.
    pub async fn push(
        self: &Rc<Self>,
        task: &PushTask,
        admit: impl AsyncFn(&str) -> Result<PushRequest, Box<Failure>>,
    ) {
        let (Some(webhook), Some(entrypoint)) = (&task.subscription.webhook, &task.api.webhook)
        else {
            return;
        };
        let _delivering = task.state.delivering.lock().await;
        if task.state.has_failed() {
            return;
        }
        if let Undelivered::Failed(failure) = self.consume(task, webhook, entrypoint, admit).await {
            tracing::warn!(
                subscription = task.subscription.id.as_str(),
                cause = failure.cause,
                "a webhook has failed"
            );
            task.state.fail(webhook.lease.epoch, failure);
        }
    }

    async fn consume(
        self: &Rc<Self>,
        task: &PushTask,
        webhook: &WebhookObject,
        entrypoint: &WebhookEntrypoint,
        admit: impl AsyncFn(&str) -> Result<PushRequest, Box<Failure>>,
    ) -> Undelivered {
        let callback = match task.stop.run_until_cancelled(self.compile(task)).await {
            Some(Ok(callback)) => callback,
            Some(Err(cause)) => return Undelivered::failed(cause, None),
            None => return Undelivered::Stopped,
        };
        let (options, mut retries) = (&entrypoint.options, Retries::default());
        loop {
            let open = async {
                let PushRequest {
                    request,
                    mut exchange,
                    tracing,
                } = admit(&callback.channel).await?;
                let subscription = task.subscribe_options(webhook, options, callback.concurrency);
                let mut events = subscribe(self, &request, subscription, &mut exchange).await?;
                // The first event comes when messages can flow.
                events.next().await.transpose()?;
                let exchange = options.dead_letter_endpoint.is_some().then_some(exchange);
                Ok((
                    events,
                    Deliverer {
                        worker: self,
                        task,
                        options,
                        callback: &callback,
                        exchange,
                        tracing,
                    },
                ))
            };
            let interruption = match task.stop.run_until_cancelled(Box::pin(open)).await {
                None => STOPPED,
                Some(Err(failure)) => Interruption::Failure(failure),
                Some(Ok((events, deliverer))) => {
                    task.state.connected(webhook.lease.epoch);
                    let since = Instant::now();
                    let interruption = deliverer.pump(events, &mut retries).await;
                    if since.elapsed() > STABLE_TIME {
                        retries = Retries::default();
                    }
                    interruption
                }
            };
            match interruption {
                Interruption::Undelivered(undelivered) => return undelivered,
                Interruption::Failure(failure) if retries.allow(&failure) => {
                    task.report_outage(&describe(&failure))
                }
                Interruption::Failure(failure) => {
                    return Undelivered::failed(
                        describe(&failure),
                        parameter(&failure, POSITION).map(|position| position.to_string()),
                    );
                }
            }
            task.stop.run_until_cancelled(retries.wait()).await;
        }
    }

    /// Compiles the callback off the worker, because a subscriber's key store may take long to open.
    async fn compile(&self, task: &PushTask) -> Result<Callback, String> {
        let mut retries = Retries::default();
        loop {
            let (subscription, api, key, networks) = (
                Arc::clone(&task.subscription),
                Arc::clone(&task.api),
                Arc::clone(&task.key),
                task.networks.clone(),
            );
            let compile = move || {
                let (webhook, entrypoint) = subscription
                    .webhook
                    .as_ref()
                    .zip(api.webhook.as_ref())
                    .ok_or("no webhook")?;
                Callback::compile(
                    subscription.api.as_str(),
                    subscription.id.as_str(),
                    webhook,
                    &key,
                    entrypoint,
                    &networks,
                )
            };
            match self.services(&task.api).compute(compile).await {
                Ok(compiled) => return compiled,
                Err(_overloaded) => retries.wait().await,
            }
        }
    }
}

impl Deliverer<'_> {
    /// Delivers some messages at once. No more are started while the oldest is that many behind.
    async fn pump(&self, mut events: Events, retries: &mut Retries) -> Interruption {
        let (mut deliveries, mut interruption) = (FuturesOrdered::new(), None);
        let (mut stopped, mut has_more) = (std::pin::pin!(self.task.stop.cancelled()), true);
        loop {
            if let Some(interruption) = interruption.take_if(|_| deliveries.is_empty()) {
                return interruption;
            }
            let has_room = has_more
                && interruption.is_none()
                && deliveries.len() < self.callback.concurrency.into();
            self.task
                .state
                .in_delivery
                .store(deliveries.len() as u64, Relaxed);
            // Messages that are delivered behind one that is not yet cannot be committed.
            self.task.state.is_pinned.store(
                self.options.qos == Qos::None || deliveries.len() > 1,
                Relaxed,
            );
            tokio::select! {
                biased;
                () = &mut stopped, if interruption.is_none() => interruption = Some(STOPPED),
                Some(result) = deliveries.next() => match result {
                    Ok(()) => *retries = Retries::default(),
                    // The other requests in flight are completed.
                    Err(Undelivered::Stopped) => interruption = Some(STOPPED),
                    Err(undelivered) => return Interruption::Undelivered(undelivered),
                },
                event = events.next(), if has_room => match event {
                    Some(Ok(Event::Message(message, receipt))) => deliveries.push_back(self.deliver(message, receipt).boxed_local()),
                    Some(Ok(Event::Failed(failed))) => {
                        // Without a dead letter the subscription fails, once the messages before it are delivered.
                        has_more = failed.original.is_some();
                        deliveries.push_back(self.reject(*failed).boxed_local());
                    }
                    Some(Ok(Event::Position(_) | Event::Rebalance)) => {}
                    Some(Err(failure)) => interruption = Some(Interruption::Failure(failure)),
                    None => has_more = false,
                },
            }
        }
    }
}
