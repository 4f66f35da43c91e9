//! Takes the messages of a client to a broker.

use std::{rc::Rc, sync::Arc};

use futures::future::try_join_all;
use tidegate_policy::{Attributes, Exchange, Failure, Message, Reporting};

use super::{
    failover::first_reachable,
    processor::{Processor, outcome_of, routes},
};
use crate::{
    MessageApi, MessageRequest, MessageWorker,
    endpoint::{EndpointError, Operation, Route},
    observe::Outcome,
};

/// Publishes the messages of one request, one at a time.
pub(crate) struct Publisher(Processor);

impl Publisher {
    pub(crate) fn new(
        worker: &Rc<MessageWorker>,
        request: &MessageRequest,
        exchange: &Exchange,
    ) -> Self {
        Self(Processor::new(
            worker,
            request,
            Operation::Publish,
            exchange,
        ))
    }

    /// Runs the steps of a message and, unless they filter it out, waits until the broker has it in all its topics.
    pub(crate) async fn publish(
        &mut self,
        message: Message,
        exchange: &mut Exchange,
    ) -> Result<(), Box<Failure>> {
        // What request steps have reported belongs to the request's record.
        let of_request = exchange.reporting.take();
        let scope = MessageScope {
            exchange,
            of_request,
        };
        let exchange = &mut *scope.exchange;
        exchange.message = Some(Box::new(message));
        let entrypoint = exchange.entrypoint.map_or("", |entrypoint| entrypoint.id);
        let (outcome, observation) = self.0.run(exchange, entrypoint).await;
        let mut route = None;
        let result = match outcome_of(outcome, exchange) {
            Ok(Outcome::Delivered) => self
                .send(exchange, &mut route)
                .await
                .map(|()| Outcome::Delivered),
            stopped => stopped,
        };
        let target = route.as_ref().map_or("", |route| route.endpoint.kind);
        self.0.finish(
            observation,
            exchange,
            (target, route.as_ref()),
            result.as_ref().copied().map_err(AsRef::as_ref),
        );
        result.map(drop)
    }

    /// Sets `used` to the route that took the message, or else to the first that was tried.
    async fn send(
        &self,
        exchange: &mut Exchange,
        used: &mut Option<Route>,
    ) -> Result<(), Box<Failure>> {
        let Processor { worker, api, .. } = &self.0;
        let mut routes = routes(api, Operation::Publish, exchange, &worker.parts.services).await?;
        let message = exchange.message.as_deref();
        let message = message
            .filter(|message| message.payload().len() <= worker.parts.message_bytes_max)
            .ok_or(EndpointError::TooLarge)?;
        let attempt =
            async |route: &Route| publish_on(worker, route, message, &exchange.attributes).await;
        let result = first_reachable(api, &routes, false, attempt).await;
        *used = Some(routes.swap_remove(result.as_ref().map_or(0, |((), position)| *position)));
        result.map(drop)
    }
}

/// Publishes the current message as it is, without its steps.
pub(crate) async fn publish_unprocessed(
    worker: &Rc<MessageWorker>,
    api: &Arc<MessageApi>,
    exchange: &mut Exchange,
) -> Result<(), Box<Failure>> {
    let routes = routes(api, Operation::Publish, exchange, &worker.parts.services).await?;
    let message = exchange.message.as_deref().ok_or(EndpointError::TooLarge)?;
    let attempt =
        async |route: &Route| publish_on(worker, route, message, &exchange.attributes).await;
    first_reachable(api, &routes, true, attempt).await.map(drop)
}

async fn publish_on(
    worker: &Rc<MessageWorker>,
    route: &Route,
    message: &Message,
    attributes: &Attributes,
) -> Result<(), EndpointError> {
    let connector = worker.connector(&route.endpoint);
    let publish = |topic| connector.publish(topic, message, attributes);
    match &route.topics[..] {
        // An empty routing key is valid, and other connectors reject it.
        [] => publish("").await,
        [topic] => publish(topic).await,
        topics => try_join_all(topics.iter().map(|topic| publish(topic)))
            .await
            .map(drop),
    }
}

/// Gives an exchange back to its request, also if the request times out within a message.
struct MessageScope<'e> {
    exchange: &'e mut Exchange,
    of_request: Option<Box<Reporting>>,
}

impl Drop for MessageScope<'_> {
    fn drop(&mut self) {
        self.exchange.message = None;
        self.exchange.reporting = self.of_request.take();
    }
}
