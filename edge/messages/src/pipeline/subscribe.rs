//! Takes the messages of a broker to a client.

use std::{rc::Rc, time::Duration};

use futures::{
    StreamExt as _,
    stream::{self, LocalBoxStream},
};
use http::StatusCode;
use tidegate_edge_core::error_keys;
use tidegate_expression::Text;
use tidegate_model::api::{Qos, incompatible_qos};
use tidegate_net::Backoff;
use tidegate_policy::{
    Attributes, Exchange, Failure, Message, Outcome as StepOutcome,
    budget::{ApiShares, Resource},
};
use tokio::time::Instant;
use tokio_util::task::task_tracker::{TaskTracker, TaskTrackerToken};

use super::{
    FailedMessage, Receipt,
    failover::first_reachable,
    ledger::Ledger,
    processor::{Outcome, Processor, outcome_of, routes},
};
use crate::{
    MessageRequest, MessageWorker,
    endpoint::{
        BrokerEvent, Delivery, EndpointError, Operation, Position, Route, SubscribeRequest,
        SubscriberKind, Subscription,
    },
    error_response::failure,
    failures::{lacks_key, name_position},
    observe::{DropReason, State, Subscriber},
};

/// The delays before a subscription is opened again.
const BACKOFF: Backoff =
    Backoff::new(Duration::from_millis(500), Duration::from_secs(8)).with_jitter(1.0, 1.5);

/// The messages for a client, after their steps. It ends after its first error.
pub(crate) type Events = LocalBoxStream<'static, Result<Event, Box<Failure>>>;

pub(crate) enum Event {
    /// See [`BrokerEvent::Position`]. A filtered message moves the position too.
    Position(Option<Text>),
    Message(Box<Message>, Receipt),
    /// A webhook reads on after it, and so does a page if the message has lacked its key.
    Failed(Box<FailedMessage>),
    /// See [`BrokerEvent::Rebalance`].
    Rebalance,
}

/// Returns whether the message at a position is to be dropped before its steps.
type Skip = Box<dyn Fn(&Position) -> bool>;

pub(crate) struct SubscribeOptions<'a> {
    pub(crate) qos: Qos,
    pub(crate) cursor: Option<&'a str>,
    pub(crate) kind: SubscriberKind,
    pub(crate) skip: Option<Skip>,
    /// Gets the cause for which a message waits, and then an empty text.
    pub(crate) report_wait: Box<dyn Fn(String)>,
    /// When messages stop waiting for their encryption keys.
    pub(crate) key_deadline: Option<Instant>,
    /// Whether it needs [`FailedMessage::original`].
    pub(crate) keeps_originals: bool,
}

impl<'a> SubscribeOptions<'a> {
    pub(crate) fn new(qos: Qos, cursor: Option<&'a str>, kind: SubscriberKind) -> Self {
        Self {
            qos,
            cursor,
            kind,
            skip: None,
            report_wait: Box::new(drop::<String>),
            key_deadline: None,
            keeps_originals: false,
        }
    }
}

/// Opens a subscription on the first endpoint that can be reached.
pub(crate) async fn subscribe(
    worker: &Rc<MessageWorker>,
    request: &MessageRequest,
    options: SubscribeOptions<'_>,
    exchange: &mut Exchange,
) -> Result<Events, Box<Failure>> {
    let services = worker.services(&request.api);
    let tasks = count_subscriber(worker, &services.shares)?;
    let routes = routes(&request.api, Operation::Subscribe, exchange, &services).await?;
    // Deployment checks the default group, but dynamic routing may have chosen another.
    let endpoint = &routes[0].endpoint;
    if let Some(message) =
        incompatible_qos(endpoint.kind, options.qos).filter(|_| options.kind.push().is_none())
    {
        return Err(failure(
            StatusCode::BAD_REQUEST,
            error_keys::INCOMPATIBLE_QOS,
            message,
        ));
    }
    if options.cursor.is_some() && !endpoint.broker.has_positions(options.qos) {
        return Err(EndpointError::InvalidCursor(
            "it needs the QoS at-least-once or at-most-once".to_owned(),
        )
        .into());
    }
    let processor = Processor::new(worker, request, Operation::Subscribe, exchange);
    let mut source = Source {
        // An exchange keeps the request's buffers, which most idle clients do not need.
        exchange: (!processor.is_passthrough()).then(|| Box::new(exchange.clone())),
        _subscriber: request
            .api
            .counters
            .get()
            .map(|counters| counters.subscriber()),
        processor,
        routes,
        route: 0,
        tasks,
        subscription: stream::empty().boxed_local(),

        entrypoint: exchange.entrypoint.map_or("", |entrypoint| entrypoint.id),
        client_identifier: request.client_identifier.clone(),
        attributes: exchange.attributes.clone(),
        qos: options.qos,
        kind: options.kind,
        skip: options.skip,
        report_wait: options.report_wait,
        has_encryption: exchange.api.has_encryption(),
        key_deadline: options.key_deadline,
        keeps_originals: options.keeps_originals,
    };
    if let Some(exchange) = &mut source.exchange {
        exchange.reporting = None;
        exchange.take_failed_conditions();
    }
    source.open(options.cursor).await?;
    let next = |mut source: Box<Source>| async move {
        Ok(source.next().await?.map(|event| (event, source)))
    };
    Ok(stream::try_unfold(Box::new(source), next).boxed_local())
}

/// Counts a subscriber until the token is dropped and the tasks of its tracker have ended, which is when its broker knows.
fn count_subscriber(
    worker: &MessageWorker,
    shares: &ApiShares,
) -> Result<TaskTrackerToken, Box<Failure>> {
    shares.check_excess(Resource::Memory)?;
    let permit = shares.acquire(Resource::Subscribers, 1).map_err(|shed| {
        Failure::from(shed)
            .with_key(error_keys::TOO_MANY_SUBSCRIBERS)
            .with_message("Too many subscribers")
    })?;
    let tasks = TaskTracker::new();
    let token = tasks.token();
    tasks.close();
    worker.spawn(async move {
        tasks.wait().await;
        drop(permit);
    });
    Ok(token)
}

/// A subscription with what is needed to open it again.
struct Source {
    processor: Processor,
    /// `None` if messages pass through.
    exchange: Option<Box<Exchange>>,
    routes: Vec<Route>,
    /// The position of the one in use.
    route: usize,
    subscription: Subscription,
    tasks: TaskTrackerToken,
    entrypoint: &'static str,
    client_identifier: String,
    attributes: Attributes,
    qos: Qos,
    kind: SubscriberKind,
    skip: Option<Skip>,
    report_wait: Box<dyn Fn(String)>,
    has_encryption: bool,
    key_deadline: Option<Instant>,
    keeps_originals: bool,
    _subscriber: Option<Subscriber>,
}

impl Source {
    async fn open(&mut self, cursor: Option<&str>) -> Result<(), Box<Failure>> {
        let Ledger { worker, api, .. } = &*self.processor.ledger;
        // Messages queue up behind one that waits for its key.
        let on_loss = self
            .has_encryption
            .then(|| Receipt::on_loss(&self.processor.ledger));
        let attempt = async |route: &Route| {
            let request = SubscribeRequest {
                api: &api.identity,
                topics: &route.topics,
                client_identifier: &self.client_identifier,
                qos: self.qos,
                cursor,
                kind: &self.kind,
                tasks: self.tasks.task_tracker(),
                attributes: &self.attributes,
                on_loss: on_loss.as_ref(),
            };
            worker
                .connector(api, &route.endpoint)
                .subscribe(request)
                .await
        };
        (self.subscription, self.route) = first_reachable(api, &self.routes, true, attempt).await?;
        Ok(())
    }

    async fn next(&mut self) -> Result<Option<Event>, Box<Failure>> {
        // A backlog, or a filter that drops all of it, must not keep other clients waiting.
        tokio::task::coop::consume_budget().await;
        match self.subscription.next().await {
            None => Ok(None),
            Some(Ok(BrokerEvent::Position(position))) => Ok(Some(Event::Position(position))),
            Some(Ok(BrokerEvent::Rebalance)) => Ok(Some(Event::Rebalance)),
            Some(Ok(BrokerEvent::Message(delivery))) => {
                let mut event = self.process(delivery).await?;
                // A webhook may still wait for its rate limit.
                if let Event::Message(_, receipt) = &mut event {
                    receipt.is_passed_on = self.kind.push().is_none();
                }
                Ok(Some(event))
            }
            // Boxed, as rare steps are, because idle clients hold this future.
            Some(Err(error)) => Box::pin(self.reopen(error))
                .await
                .map(|()| Some(Event::Position(None))),
        }
    }

    /// Opens the subscription again after it has lost its broker, from the position that the broker has.
    async fn reopen(&mut self, error: EndpointError) -> Result<(), Box<Failure>> {
        self.subscription = stream::empty().boxed_local();
        // Clients that poll or have a cursor know their position better than the broker does. A webhook has its own retries.
        let may_reopen = error.is_outage()
            && matches!(self.kind, SubscriberKind::Stream)
            && !self.qos.is_strict();
        let attempts = if may_reopen {
            self.routes[self.route].endpoint.broker.reconnect_attempts()
        } else {
            0
        };
        let mut result = Err(error.into());
        let mut backoff = BACKOFF;
        for _ in 0..attempts {
            tokio::time::sleep(backoff.next_delay()).await;
            result = self.open(None).await;
            if result.is_ok() {
                break;
            }
        }
        result
    }

    async fn process(
        &mut self,
        Delivery {
            message,
            receipt,
            is_kept,
            defect,
        }: Delivery,
    ) -> Result<Event, Box<Failure>> {
        let (ledger, bytes) = (&self.processor.ledger, message.payload().len());
        let receipt = Receipt::new(ledger, receipt, Position::of(&message), bytes, is_kept);
        if self
            .skip
            .as_ref()
            .is_some_and(|skip| skip(&receipt.position))
        {
            receipt.discard(DropReason::Skipped, None, false);
            return Ok(Event::Position(None));
        }
        let (error, reason) = match defect {
            Some(defect) => (*defect, DropReason::Unreadable),
            None if bytes > ledger.worker.parts.message_bytes_max => {
                (EndpointError::TooLarge, DropReason::TooLarge)
            }
            None if self.exchange.is_none() => return Ok(Event::Message(message, receipt)),
            None => return Box::pin(self.run_steps(message, receipt, is_kept)).await,
        };
        ledger.count_failed();
        let id = message.id.clone();
        let original = (self.keeps_originals && reason == DropReason::TooLarge).then_some(message);
        self.failed(error.into(), reason, (id, original), receipt)
    }

    async fn run_steps(
        &mut self,
        message: Box<Message>,
        mut receipt: Receipt,
        is_kept: bool,
    ) -> Result<Event, Box<Failure>> {
        let Some(exchange) = self.exchange.as_deref_mut() else {
            return Ok(Event::Message(message, receipt));
        };
        let (route, original) = (
            &self.routes[self.route],
            self.keeps_originals.then(|| message.clone()),
        );
        exchange.message = Some(message);
        // Ending the subscription could lose the message and those behind it.
        let awaits_key = self.has_encryption
            && match self.kind {
                // A page has to end anyway, and Kafka takes its message back.
                SubscriberKind::Poll { .. } => !is_kept && !self.qos.is_strict(),
                SubscriberKind::Stream | SubscriberKind::Push(_) => {
                    !is_kept || matches!(self.qos, Qos::None | Qos::AtMostOnce)
                }
            };
        let (processor, source) = (&mut self.processor, route.endpoint.kind);
        let processed = if awaits_key {
            let (deadline, report) = (self.key_deadline, &*self.report_wait);
            let steps = Box::pin(processor.run_awaiting_key(exchange, source, deadline, report));
            receipt.pause_for(steps).await
        } else {
            Some(processor.run(exchange, source).await)
        };
        let Some((outcome, observation)) = processed else {
            (exchange.message, exchange.reporting) = (None, None);
            return Ok(Event::Position(None));
        };
        let acknowledges = !matches!(outcome, StepOutcome::Filter { acknowledge: false });
        let result = outcome_of(outcome, exchange);
        self.processor.finish(
            observation,
            exchange,
            (self.entrypoint, Some(route)),
            result.as_ref().copied().map_err(AsRef::as_ref),
            &mut receipt,
        );
        let message = exchange.message.take().unwrap_or_default();
        match result {
            Ok(Outcome::Passed) => Ok(Event::Message(message, receipt)),
            Ok(Outcome::Filtered) if acknowledges => {
                receipt.settle(State::Filtered);
                Ok(Event::Position(message.id))
            }
            Ok(Outcome::Filtered) => {
                receipt.filter_only();
                Ok(Event::Position(None))
            }
            Err(mut failure) => {
                // A message that has waited until its deadline gets no other attempt.
                failure.is_temporary &= !(awaits_key && lacks_key(&failure));
                let failed = (message.id, original);
                self.failed(failure, DropReason::StepFailed, failed, receipt)
            }
        }
    }

    /// A temporary failure ends the subscription, and leaves the message to the next one.
    fn failed(
        &self,
        mut failure: Box<Failure>,
        reason: DropReason,
        (id, original): (Option<Text>, Option<Box<Message>>),
        receipt: Receipt,
    ) -> Result<Event, Box<Failure>> {
        let must_stay = self.qos == Qos::AtLeastOnce;
        let (skip_cursor, next_position) = if must_stay {
            (id.filter(|_| !failure.is_temporary), None)
        } else {
            (None, id)
        };
        name_position(&mut failure, &receipt.position, skip_cursor);
        if failure.is_temporary {
            receipt.give_back(reason, &failure, self.kind.push().is_none());
            return Err(failure);
        }
        Ok(Event::Failed(Box::new(FailedMessage {
            failure,
            reason,
            original,
            receipt,
            must_stay,
            next_position,
        })))
    }
}
