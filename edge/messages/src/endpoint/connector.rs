//! What every type of endpoint implements.

use std::{
    fmt::{Debug, Display},
    rc::Rc,
    sync::Arc,
};

use futures::{
    Stream, StreamExt as _,
    future::LocalBoxFuture,
    stream::{self, LocalBoxStream},
};
use tidegate_edge_kafka_client as kafka;
use tidegate_expression::Text;
use tidegate_model::api::Qos;
use tidegate_policy::{Attributes, Message};

use crate::MessageWorker;

/// The settings of one broker, with its address and credentials evaluated. All workers share it.
pub(crate) trait Broker: Debug + Send + Sync {
    /// Creates its client for one worker.
    fn connector(self: Arc<Self>, worker: &MessageWorker) -> Rc<dyn Connector>;

    /// Whether its messages have IDs at this level, from which a client can resume.
    fn has_positions(&self, _qos: Qos) -> bool {
        false
    }

    /// How often a subscription that has lost it is opened again.
    fn reconnect_attempts(&self) -> u32 {
        3
    }
}

/// The client of one broker on one worker. Callers limit the time of both operations.
pub(crate) trait Connector: Debug {
    /// Opens a subscription. It gets at least the messages that are published after this returns.
    fn subscribe<'a>(
        &'a self,
        request: SubscribeRequest<'a>,
    ) -> LocalBoxFuture<'a, Result<Subscription, EndpointError>>;

    /// Publishes a message to one topic, and waits until the broker has taken it. `attributes` are those of the request.
    fn publish<'a>(
        &'a self,
        topic: &'a str,
        message: &'a Message,
        attributes: &'a Attributes,
    ) -> LocalBoxFuture<'a, Result<(), EndpointError>>;
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct SubscribeRequest<'a> {
    pub(crate) api: &'a str,
    pub(crate) topics: &'a [Text],
    pub(crate) client_identifier: &'a str,
    pub(crate) qos: Qos,
    /// The ID of the message after which to resume.
    pub(crate) cursor: Option<&'a str>,
    /// Whether the client polls. With a cursor it then owns its position, and the broker's is left alone.
    pub(crate) is_polling: bool,
    /// The attributes of the request.
    pub(crate) attributes: &'a Attributes,
    /// Present for a webhook.
    pub(crate) push: Option<PushStart>,
}

/// Where a webhook starts, on a broker that can seek by time. In Unix milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PushStart {
    /// The time that counts as the latest, if the broker has no position for it.
    pub(crate) since_ms: u64,
    /// The time to go back to, whatever position the broker has.
    pub(crate) replay_from_ms: Option<u64>,
}

/// The messages for one client. It ends after its first error.
pub(crate) type Subscription = LocalBoxStream<'static, Result<Event, EndpointError>>;

pub(crate) enum Event {
    /// The client has reached this position without a message. The first event is always one, and comes when messages
    /// can flow, which may take a consumer group seconds.
    Position(Option<Text>),
    Message(Delivery),
}

pub(crate) struct Delivery {
    pub(crate) message: Box<Message>,
    pub(crate) receipt: Receipt,
}

/// Acknowledges one message. It keeps its subscription open; if it is dropped, the broker delivers the message again.
pub(crate) enum Receipt {
    None,
    Kafka(kafka::Receipt),
    /// Of a broker that sends only a few messages ahead of their acknowledgements.
    Windowed(Box<dyn FnOnce()>),
}

/// Why an operation on a broker failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum EndpointError {
    /// Nothing was sent.
    #[error("{0}")]
    Unreachable(String),
    /// The broker may have taken the message.
    #[error("{0}")]
    Disconnected(String),
    #[error("another connection of the client has taken over its session")]
    SessionTakenOver,
    #[error("{0}")]
    Rejected(String),
    #[error("{0}")]
    InvalidConfiguration(String),
    #[error("invalid cursor: {0}")]
    InvalidCursor(String),
    #[error("the message is too large")]
    TooLarge,
}

/// Returns a subscription whose messages can flow at once.
pub(super) fn started(
    position: Option<Text>,
    messages: impl Stream<Item = Result<Event, EndpointError>> + 'static,
) -> Subscription {
    stream::iter([Ok(Event::Position(position))])
        .chain(messages)
        .boxed_local()
}

impl SubscribeRequest<'_> {
    /// Returns a name for the broker's state of this subscription. It differs between APIs and between topics, so that
    /// a client cannot collect messages through one and read them past the policies of another.
    pub(crate) fn state_name(&self, source: &str) -> String {
        let mut hasher = blake3::Hasher::new();
        let is_kept = if self.qos == Qos::None { "" } else { "kept" };
        for part in [self.api, self.client_identifier, is_kept, source]
            .into_iter()
            .chain(self.topics.iter().map(Text::as_str))
        {
            hasher
                .update(&(part.len() as u64).to_be_bytes())
                .update(part.as_bytes());
        }
        hasher.finalize().to_hex()[..20].to_owned()
    }
}

impl Receipt {
    pub(crate) fn acknowledge(self) {
        match self {
            Self::None => {}
            Self::Kafka(receipt) => receipt.acknowledge(),
            Self::Windowed(acknowledge) => acknowledge(),
        }
    }
}

impl EndpointError {
    /// Whether another endpoint, or this one later, may succeed.
    pub(crate) fn is_outage(&self) -> bool {
        matches!(self, Self::Unreachable(_) | Self::Disconnected(_))
    }

    pub(super) fn unreachable(cause: impl Display) -> Self {
        Self::Unreachable(cause.to_string())
    }

    pub(super) fn disconnected(cause: impl Display) -> Self {
        Self::Disconnected(cause.to_string())
    }

    pub(super) fn rejected(cause: impl Display) -> Self {
        Self::Rejected(cause.to_string())
    }

    pub(super) fn invalid(cause: impl Display) -> Self {
        Self::InvalidConfiguration(cause.to_string())
    }
}
