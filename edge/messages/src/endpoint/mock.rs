//! The `mock` endpoint: it generates numbered messages, and discards those that are published.

use std::{rc::Rc, sync::Arc, time::Duration};

use bytes::Bytes;
use futures::{
    FutureExt as _, StreamExt as _,
    future::{LocalBoxFuture, ready},
    stream,
};
use tidegate_expression::{Text, TimeAndRandom, Value};
use tidegate_model::api::{MockOptions, Qos};
use tidegate_policy::{Attributes, Message, MessageHeaders, Services};

use super::{
    BrokerEvent, BrokerReceipt, Connector, Delivery, EndpointError, Published, SubscribeRequest,
    Subscription,
    connector::{Broker, started},
    topics::TopicRules,
};

pub(super) static TOPICS: TopicRules = TopicRules {
    attributes: [&[], &[]],
    is_list: false,
    is_plain: |_| true,
};

#[derive(Debug)]
pub(super) struct Mock {
    interval: Duration,
    count: u64,
    content: Bytes,
    headers: MessageHeaders,
    metadata: Vec<(Text, Value)>,
}

#[derive(Clone, Debug)]
struct MockConnector {
    mock: Arc<Mock>,
    time_and_random: Arc<dyn TimeAndRandom>,
}

impl Mock {
    pub(super) fn new(options: &MockOptions) -> Self {
        let metadata = options.metadata.iter();
        Self {
            interval: Duration::from_millis(options.interval_ms.into()),
            count: options.count.unwrap_or(u64::MAX),
            content: options.content.clone().into(),
            headers: options.headers.iter().cloned().collect(),
            metadata: metadata
                .map(|(name, value)| (name.as_str().into(), value.as_str().into()))
                .collect(),
        }
    }
}

impl Broker for Mock {
    fn connector(self: Arc<Self>, services: &Services) -> Rc<dyn Connector> {
        Rc::new(MockConnector {
            mock: self,
            time_and_random: Arc::clone(&services.time_and_random),
        })
    }

    fn has_positions(&self, _qos: Qos) -> bool {
        true
    }
}

impl MockConnector {
    async fn generate(self, number: u64) -> Result<BrokerEvent, EndpointError> {
        if !self.mock.interval.is_zero() {
            tokio::time::sleep(self.mock.interval).await;
        }
        let mut message = Box::new(Message::new(
            Some(self.mock.content.clone()),
            &*self.time_and_random,
        ));
        message.id = Some(number.to_string().into());
        message.headers.clone_from(&self.mock.headers);
        message.metadata.clone_from(&self.mock.metadata);
        Ok(BrokerEvent::Message(Delivery {
            message,
            receipt: BrokerReceipt::None,
            is_kept: true,
            defect: None,
        }))
    }
}

impl Connector for MockConnector {
    fn subscribe<'a>(
        &'a self,
        request: SubscribeRequest<'a>,
    ) -> LocalBoxFuture<'a, Result<Subscription, EndpointError>> {
        let first = request
            .cursor
            .map_or(Some(0), |cursor| cursor.parse::<u64>().ok()?.checked_add(1));
        let first = first.ok_or_else(|| {
            EndpointError::InvalidCursor("it is not the ID of a message".to_owned())
        });
        let connector = self.clone();
        let subscription = first.map(|first| {
            let messages = stream::iter(first..self.mock.count)
                .then(move |number| connector.clone().generate(number));
            started(request.cursor.map(Text::from), messages)
        });
        ready(subscription).boxed_local()
    }

    fn publish<'a>(
        &'a self,
        _topic: &'a str,
        _message: &'a Message,
        _attributes: &'a Attributes,
    ) -> LocalBoxFuture<'a, Result<Published, EndpointError>> {
        ready(Ok(Published::Stored)).boxed_local()
    }
}
