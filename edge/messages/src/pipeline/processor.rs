//! Runs the steps of each message of one request in one direction, and counts, logs and traces it.

use std::{cell::Cell, rc::Rc, sync::Arc, time::Duration};

use tidegate_edge_core::access_log::AccessRecord;
use tidegate_policy::{ApiInfo, Exchange, Failure, Outcome as StepOutcome, Services};
use tidegate_tracer::Span;
use tokio::time::{Instant, sleep_until};

use super::{Receipt, dependencies::Dependencies, ledger::Ledger, log::MessageLogger};
use crate::{
    MessageApi, MessageFlows, MessageRequest, MessageWorker,
    endpoint::{Operation, Route},
    failures::{describe, lacks_key},
    observe::{MessageSpans, Sampler, Side},
};

const KEY_RETRY_DELAY: Duration = Duration::from_secs(1);

pub(super) struct Processor {
    pub(super) ledger: Rc<Ledger>,
    /// Present for a subscription with steps.
    dependencies: Option<Box<Dependencies>>,
    operation: Operation,
    flows: MessageFlows,
    newer_info: Rc<Cell<Option<Arc<ApiInfo>>>>,
    sampler: Sampler,

    logger: Option<MessageLogger>,
    spans: Option<MessageSpans>,
}

/// What the steps have decided about a message that has not failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Passed,
    Filtered,
}

/// What is recorded of one message while it is processed.
#[derive(Default)]
pub(super) struct Observation {
    span: Option<Box<(Span, Services)>>,
    /// Whether it is sampled, and if so, whether it meets the logging conditions.
    is_accepted: Option<bool>,
    /// Its record from before its steps.
    arrival: Option<Box<AccessRecord>>,
}

impl Processor {
    pub(super) fn new(
        worker: &Rc<MessageWorker>,
        request: &MessageRequest,
        operation: Operation,
        exchange: &Exchange,
    ) -> Self {
        let reporting = &request.api.reporting;
        // Steps may report metrics of a message that is not logged.
        let may_log =
            reporting.is_enabled && (request.is_logged || request.flows.has_steps(operation));
        let logger = may_log.then(|| MessageLogger::new(worker, request, operation, exchange));
        let is_watched = operation == Operation::Subscribe && request.flows.has_steps(operation);
        let ledger = Rc::new(Ledger::new(worker, &request.api, operation, exchange));
        Self {
            dependencies: is_watched.then(|| Box::new(Dependencies::watch(&ledger.services))),
            ledger,
            operation,
            flows: request.flows.clone(),
            newer_info: Rc::clone(&request.newer_info),
            sampler: Sampler::new(reporting.sampling),

            logger: logger.flatten(),
            spans: request
                .trace
                .clone()
                .map(|(server, scope)| MessageSpans { server, scope }),
        }
    }

    /// Whether messages pass unchanged and unobserved, so that they need no exchange.
    pub(super) fn is_passthrough(&self) -> bool {
        !self.flows.has_steps(self.operation)
            && self.logger.is_none()
            && self
                .spans
                .as_ref()
                .is_none_or(|spans| spans.scope.is_none())
    }

    /// Runs the steps of the current message, which has come from a connector of the type `source`.
    pub(super) async fn run(
        &mut self,
        exchange: &mut Exchange,
        source: &'static str,
    ) -> (StepOutcome, Observation) {
        if let Some(info) = self.newer_info.take() {
            // The other direction of a WebSocket needs it too.
            self.newer_info.set(Some(Arc::clone(&info)));
            exchange.api = info;
        }
        let services = self
            .dependencies
            .as_ref()
            .map_or(&*self.ledger.services, |watched| &watched.services);
        let mut observation = Observation::default();
        let is_sampled = self.sampler.sample();
        if let (Some(spans), Some(message)) = (&self.spans, &exchange.message)
            && (is_sampled || self.ledger.api.reporting.sampling.is_none())
        {
            observation.span = spans.start(self.operation, message, services).map(Box::new);
        }
        if let Some(logger) = self.logger.as_ref().filter(|_| is_sampled) {
            let is_accepted = Box::pin(logger.accepts(exchange, services)).await;
            observation.is_accepted = Some(is_accepted);
            observation.arrival = logger.record(exchange, (self.sides().0, source), is_accepted);
        }
        let services = observation
            .span
            .as_deref()
            .map_or(services, |(_, services)| services);
        self.dependencies.iter().for_each(|watched| watched.begin());
        let mut outcome = self.flows.run(self.operation, exchange, services).await;
        if let Some(message) = &mut exchange.message {
            message.content.compact(&services.shares);
        }
        if let Some(watched) = &self.dependencies {
            watched.classify(if let StepOutcome::Fail(failure) = &mut outcome {
                Some(failure)
            } else {
                None
            });
        }
        if let (Operation::Publish, Some(spans), Some(message)) =
            (self.operation, &self.spans, &mut exchange.message)
        {
            spans.inject(observation.span.as_deref().map(|(span, _)| span), message);
        }
        (outcome, observation)
    }

    /// As [`Self::run`], but repeats the steps while the message lacks its encryption key. Decryption is the first of them.
    /// `report` gets the cause of each wait, and an empty text after the last. From the `deadline` on, it returns the failure.
    pub(super) async fn run_awaiting_key(
        &mut self,
        exchange: &mut Exchange,
        source: &'static str,
        deadline: Option<Instant>,
        report: &dyn Fn(String),
    ) -> (StepOutcome, Observation) {
        let (original, mut has_waited) = (exchange.message.clone(), false);
        loop {
            let result = self.run(exchange, source).await;
            let now = Instant::now();
            let may_wait = deadline.is_none_or(|deadline| now < deadline);
            match &result.0 {
                StepOutcome::Fail(failure) if may_wait && lacks_key(failure) => {
                    report(describe(failure))
                }
                _ => {
                    if has_waited {
                        report(String::new());
                    }
                    return result;
                }
            }
            has_waited = true;
            exchange.message.clone_from(&original);
            let retry = now + KEY_RETRY_DELAY;
            sleep_until(deadline.map_or(retry, |deadline| deadline.min(retry))).await;
        }
    }

    /// Records the end of the current message, which has gone to a connector of the type `target` unless it was stopped.
    pub(super) fn finish(
        &self,
        observation: Observation,
        exchange: &mut Exchange,
        (target, route): (&'static str, Option<&Route>),
        result: Result<Outcome, &Failure>,
        receipt: &mut Receipt,
    ) {
        let Some(message) = exchange.message.as_deref() else {
            return;
        };
        receipt.bytes = message.payload().len();
        if result.is_err() {
            self.ledger.count_failed();
        }
        let span = self.spans.as_ref().zip(observation.span);
        let span = span.map(|(spans, started)| {
            spans.finish(started.0, (self.operation, route), message, result.err())
        });
        if let (Some(logger), Some(is_accepted)) = (&self.logger, observation.is_accepted) {
            let is_delivered = matches!(result, Ok(Outcome::Passed));
            let departure = logger.record(
                exchange,
                (self.sides().1, target),
                is_accepted && is_delivered,
            );
            for record in observation.arrival.into_iter().chain(departure) {
                logger.write(record, span.as_ref(), result.err());
            }
        }
        // Both would otherwise grow for as long as the stream lasts.
        exchange.reporting = None;
        if let Some(failed) = exchange.take_failed_conditions() {
            self.ledger
                .report_conditions(&failed, &receipt.position, receipt.bytes);
        }
    }

    /// Returns the sides at which messages arrive and leave.
    fn sides(&self) -> (Side, Side) {
        match self.operation {
            Operation::Publish => (Side::Entrypoint, Side::Endpoint),
            Operation::Subscribe => (Side::Endpoint, Side::Entrypoint),
        }
    }
}

/// Returns the routes of an operation, in the order to try them.
pub(super) async fn routes(
    api: &Arc<MessageApi>,
    operation: Operation,
    exchange: &mut Exchange,
    services: &Services,
) -> Result<Vec<Route>, Box<Failure>> {
    let effort = exchange.effort(api.endpoints.needs);
    let resolving = exchange.run_or_offload(services, effort, api, move |api, exchange| {
        api.endpoints
            .routes(operation, api.attempts_max(), exchange)
    });
    resolving.await?
}

/// Converts the outcome of the steps of a message.
pub(super) fn outcome_of(
    outcome: StepOutcome,
    exchange: &Exchange,
) -> Result<Outcome, Box<Failure>> {
    match outcome {
        StepOutcome::Continue => Ok(Outcome::Passed),
        StepOutcome::Filter { .. } | StepOutcome::Respond(_) => Ok(Outcome::Filtered),
        StepOutcome::Fail(mut failure) => {
            if let Some(secrets) = &exchange.api.secrets {
                failure.mask(secrets.masker());
            }
            Err(failure)
        }
    }
}
