//! Takes the messages of a broker to a client.

use std::{rc::Rc, time::Duration};

use futures::{
    StreamExt as _,
    stream::{self, LocalBoxStream},
};
use http::StatusCode;
use tidegate_expression::Text;
use tidegate_model::api::{Qos, incompatible_qos};
use tidegate_policy::{Attributes, Exchange, Failure, Message, Outcome as StepOutcome};

use super::{
    failover::first_reachable,
    processor::{Processor, outcome_of, routes},
};
use crate::{
    MessageRequest, MessageWorker,
    endpoint::{
        Delivery, EndpointError, Event, Operation, PushStart, Route, SubscribeRequest, Subscription,
    },
    failures::failure,
    observe::{Outcome, Subscriber},
};

/// Maximum number of subscriptions per worker. Those whose clients have left count until their brokers know.
const SUBSCRIPTIONS_MAX: usize = 32 * 1024;
/// The pause before the first attempt to reopen a subscription; it doubles up to 16 times that.
const RECONNECT_BACKOFF: Duration = Duration::from_millis(500);

/// The messages for a client, after their steps. It ends after its first failure.
pub(crate) type Events = LocalBoxStream<'static, Result<Event, Box<Failure>>>;

#[derive(Clone, Copy, Debug)]
pub(crate) struct SubscribeOptions<'a> {
    pub(crate) qos: Qos,
    pub(crate) cursor: Option<&'a str>,
    pub(crate) is_polling: bool,
    /// Present for a webhook.
    pub(crate) push: Option<PushStart>,
}

/// Opens a subscription on the first endpoint that can be reached.
pub(crate) async fn subscribe(
    worker: &Rc<MessageWorker>,
    request: &MessageRequest,
    options: SubscribeOptions<'_>,
    exchange: &mut Exchange,
) -> Result<Events, Box<Failure>> {
    if worker.tasks.len() >= SUBSCRIPTIONS_MAX {
        return Err(failure(
            StatusCode::SERVICE_UNAVAILABLE,
            "TOO_MANY_SUBSCRIBERS",
            "Too many subscribers",
        ));
    }
    let routes = routes(
        &request.api,
        Operation::Subscribe,
        exchange,
        &worker.parts.services,
    )
    .await?;
    // Deployment checks the default group, but dynamic routing may have chosen another.
    let endpoint = &routes[0].endpoint;
    if let Some(message) = incompatible_qos(endpoint.kind, options.qos) {
        return Err(failure(
            StatusCode::BAD_REQUEST,
            "INCOMPATIBLE_QOS",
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
        subscription: stream::empty().boxed_local(),
        api: exchange.api.id.clone(),
        entrypoint: exchange.entrypoint.map_or("", |entrypoint| entrypoint.id),
        client_identifier: request.client_identifier.clone(),
        attributes: exchange.attributes.clone(),
        qos: options.qos,
        is_polling: options.is_polling,
        push: options.push,
    };
    if let Some(exchange) = &mut source.exchange {
        exchange.reporting = None;
    }
    source.open(options.cursor).await?;
    let next = |mut source: Box<Source>| async move {
        Ok(source.next().await?.map(|event| (event, source)))
    };
    Ok(stream::try_unfold(Box::new(source), next).boxed_local())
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
    api: Text,
    entrypoint: &'static str,
    client_identifier: String,
    attributes: Attributes,
    qos: Qos,
    is_polling: bool,
    push: Option<PushStart>,
    _subscriber: Option<Subscriber>,
}

impl Source {
    async fn open(&mut self, cursor: Option<&str>) -> Result<(), Box<Failure>> {
        let attempt = async |route: &Route| {
            let request = SubscribeRequest {
                api: &self.api,
                topics: &route.topics,
                client_identifier: &self.client_identifier,
                qos: self.qos,
                cursor,
                is_polling: self.is_polling,
                attributes: &self.attributes,
                push: self.push,
            };
            self.processor
                .worker
                .connector(&route.endpoint)
                .subscribe(request)
                .await
        };
        (self.subscription, self.route) =
            first_reachable(&self.processor.api, &self.routes, true, attempt).await?;
        Ok(())
    }

    async fn next(&mut self) -> Result<Option<Event>, Box<Failure>> {
        // A backlog, or a filter that drops all of it, must not keep other clients waiting.
        tokio::task::coop::consume_budget().await;
        match self.subscription.next().await {
            Some(Ok(Event::Message(delivery))) => self.process(delivery).await.map(Some),
            // Boxed, as rare steps are, because idle clients hold this future.
            Some(Err(error)) => Box::pin(self.reopen(error))
                .await
                .map(|()| Some(Event::Position(None))),
            other => Ok(other.transpose()?),
        }
    }

    /// Opens the subscription again after it has lost its broker, from the position that the broker has.
    async fn reopen(&mut self, error: EndpointError) -> Result<(), Box<Failure>> {
        self.subscription = stream::empty().boxed_local();
        // Clients that poll or have a cursor know their position better than the broker does. A webhook has its own retries.
        let may_reopen =
            error.is_outage() && self.push.is_none() && !self.is_polling && !self.qos.is_strict();
        let attempts = if may_reopen {
            self.routes[self.route].endpoint.broker.reconnect_attempts()
        } else {
            0
        };
        let mut result = Err(error.into());
        for attempt in 0..attempts {
            let jittered = RECONNECT_BACKOFF.mul_f32(rand::random_range(1.0..1.5));
            tokio::time::sleep(jittered * (1 << attempt.min(4))).await;
            result = self.open(None).await;
            if result.is_ok() {
                break;
            }
        }
        result
    }

    async fn process(
        &mut self,
        Delivery { message, receipt }: Delivery,
    ) -> Result<Event, Box<Failure>> {
        let bytes = message.payload().len();
        let result = if bytes > self.processor.worker.parts.message_bytes_max {
            self.processor.count(Outcome::Failed, bytes);
            Err(EndpointError::TooLarge.into())
        } else if self.exchange.is_none() {
            self.processor.count(Outcome::Delivered, bytes);
            Ok(StepDecision::Deliver(message))
        } else {
            Box::pin(self.run_steps(message)).await
        };
        match result {
            Ok(StepDecision::Deliver(message)) => Ok(Event::Message(Delivery { message, receipt })),
            Ok(StepDecision::Filter { id, acknowledge }) => {
                if acknowledge {
                    receipt.acknowledge();
                }
                Ok(Event::Position(id.filter(|_| acknowledge)))
            }
            Err(failure) => {
                // Unless the level promises it, a message that always fails must not block those behind it. A webhook
                // resumes at it after a restart.
                if self.qos != Qos::AtLeastOnce && self.push.is_none() {
                    receipt.acknowledge();
                }
                Err(failure)
            }
        }
    }

    async fn run_steps(&mut self, message: Box<Message>) -> Result<StepDecision, Box<Failure>> {
        let Some(exchange) = self.exchange.as_deref_mut() else {
            return Ok(StepDecision::Deliver(message));
        };
        let route = &self.routes[self.route];
        exchange.message = Some(message);
        let (outcome, observation) = self.processor.run(exchange, route.endpoint.kind).await;
        let acknowledge = !matches!(outcome, StepOutcome::Filter { acknowledge: false });
        let result = outcome_of(outcome, exchange);
        self.processor.finish(
            observation,
            exchange,
            (self.entrypoint, Some(route)),
            result.as_ref().copied().map_err(AsRef::as_ref),
        );
        let message = exchange.message.take().unwrap_or_default();
        Ok(match result? {
            Outcome::Delivered => StepDecision::Deliver(message),
            Outcome::Filtered | Outcome::Failed => StepDecision::Filter {
                id: message.id,
                acknowledge,
            },
        })
    }
}

/// What the steps have decided about a message.
enum StepDecision {
    Deliver(Box<Message>),
    Filter { id: Option<Text>, acknowledge: bool },
}
