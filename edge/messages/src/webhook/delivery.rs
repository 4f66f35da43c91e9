//! Delivers one message: its attempts, and what follows the last.

use std::{rc::Rc, sync::Arc};

use http::StatusCode;
use tidegate_edge_core::{clock::now_ms, redactor::Redactor};
use tidegate_model::api::WebhookOptions;
use tidegate_policy::{Exchange, Message};
use tidegate_tracer::Tracer;
use tokio::time::{Instant, sleep};

use super::{
    Attempt, PushTask,
    callback::Callback,
    headers,
    outcome::{AttemptError, Decision},
    spans::{DeliverySpans, finish_attempt},
};
use crate::{MessageWorker, observe::AttemptOutcome};

/// What the deliveries of one open subscription share.
pub(super) struct Deliverer<'a> {
    pub(super) worker: &'a Rc<MessageWorker>,
    pub(super) task: &'a PushTask,
    pub(super) options: &'a WebhookOptions,
    pub(super) callback: &'a Callback,
    /// For the topics of the dead-letter endpoint; `None` without one.
    pub(super) exchange: Option<Box<Exchange>>,
    pub(super) tracing: Option<(Tracer, Redactor)>,
}

/// Why a message is not acknowledged.
pub(super) enum Undelivered {
    /// The task must stop.
    Stopped,
    /// The subscription has failed, for this cause.
    Failed(String),
}

impl Deliverer<'_> {
    /// Returns `Ok` if the message may be acknowledged. A request in flight is completed also if the task must stop.
    pub(super) async fn deliver(&self, message: Box<Message>) -> Result<(), Undelivered> {
        let (subscription, stop) = (&self.task.subscription, &self.task.stop);
        let id = headers::webhook_id(subscription.id.as_str(), &message);
        let tracing = self.tracing.as_ref();
        let mut spans = tracing.map(|(tracer, redactor)| {
            Box::new(DeliverySpans::start(
                tracer,
                redactor,
                subscription,
                &id,
                &message,
            ))
        });
        let (first_ms, mut number, mut token_renewals) = (now_ms(), 0, 0);
        loop {
            stop.run_until_cancelled(self.callback.ready())
                .await
                .ok_or(Undelivered::Stopped)?;
            number += 1;
            let (attempt, error) = self.attempt(&id, number, &message, spans.as_deref()).await;
            let Some(error) = error else {
                self.record(attempt, AttemptOutcome::Delivered);
                return Ok(());
            };
            // A token can be revoked before it expires. That costs none of the retries.
            if error.status() == Some(StatusCode::UNAUTHORIZED)
                && self.callback.tokens.is_some()
                && token_renewals == 0
            {
                token_renewals += 1;
                self.record(attempt, AttemptOutcome::Retried);
                continue;
            }
            let (outcome, result) = match error.decide(
                number - token_renewals,
                &self.callback.retry,
                self.options,
                rand::random(),
            ) {
                Decision::Retry(delay) => {
                    self.record(attempt, AttemptOutcome::Retried);
                    stop.run_until_cancelled(sleep(delay))
                        .await
                        .ok_or(Undelivered::Stopped)?;
                    continue;
                }
                Decision::DeadLetter => {
                    Box::pin(self.dead_letter(message, &attempt, first_ms)).await?;
                    (AttemptOutcome::DeadLettered, Ok(()))
                }
                Decision::Skip => (AttemptOutcome::Skipped, Ok(())),
                Decision::Fail => (
                    AttemptOutcome::Failed,
                    Err(Undelivered::Failed(format!(
                        "{error} (attempt {number} of {id})"
                    ))),
                ),
            };
            spans
                .iter_mut()
                .for_each(|spans| spans.fail(outcome.name()));
            self.record(attempt, outcome);
            return result;
        }
    }

    async fn attempt(
        &self,
        id: &Arc<str>,
        number: u32,
        message: &Message,
        spans: Option<&DeliverySpans<'_>>,
    ) -> (Attempt, Option<AttemptError>) {
        let (started_ms, started) = (now_ms(), Instant::now());
        let mut headers = headers::merged(message, &self.callback.headers);
        let span = spans
            .map(|spans| Box::new(spans.attempt(number, &self.callback.destination, &mut headers)));
        let body = message.content.bytes().cloned().unwrap_or_default();
        let bytes = body.len() as u64;
        let result = self
            .callback
            .send(&self.task.pools, id, headers, body)
            .await;
        if let Some(span) = span {
            finish_attempt(*span, &result);
        }
        let duration = started.elapsed();
        let attempt = Attempt {
            webhook_id: Arc::clone(id),
            number,
            started_ms,
            duration_ms: u32::try_from(duration.as_millis()).unwrap_or(u32::MAX),
            status: result
                .as_ref()
                .map_or_else(AttemptError::status, |status| Some(*status))
                .map_or(0, u16::from),
            error: result
                .as_ref()
                .err()
                .map(ToString::to_string)
                .unwrap_or_default(),
            outcome: "",
        };
        self.count_call(&attempt, result.as_ref().err(), duration, bytes);
        (attempt, result.err())
    }

    fn record(&self, attempt: Attempt, outcome: AttemptOutcome) {
        if let Some(counters) = self.task.api.counters.get() {
            counters.count_attempt(outcome);
        }
        self.task.state.record(Attempt {
            outcome: outcome.name(),
            ..attempt
        });
    }
}
