//! What every type of endpoint implements.

use std::{
    fmt::{Debug, Display},
    future::ready,
    rc::Rc,
    sync::{Arc, atomic::AtomicU64},
    time::Duration,
};

use futures::{
    Stream, StreamExt as _,
    future::LocalBoxFuture,
    stream::{self, LocalBoxStream},
};
use tidegate_expression::Text;
use tidegate_model::{Messaging, api::Qos};
use tidegate_policy::{Attributes, Message, Services, budget::Shed};
use tokio_util::task::TaskTracker;

use super::BrokerReceipt;

/// The settings of one broker, with its address and credentials evaluated. All workers share it.
pub(crate) trait Broker: Debug + Send + Sync {
    /// Creates its client for one worker.
    fn connector(self: Arc<Self>, services: &Services) -> Rc<dyn Connector>;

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
    ) -> LocalBoxFuture<'a, Result<Published, EndpointError>>;

    /// Returns where some topics end now, for [`PushOptions::start_position`]; empty if the broker has no positions.
    fn end_position<'a>(
        &'a self,
        _topics: &'a [Text],
    ) -> LocalBoxFuture<'a, Result<String, EndpointError>> {
        Box::pin(ready(Ok(String::new())))
    }

    /// Removes the queue that [`Self::subscribe`] declares for this request, if any, with its messages.
    fn remove<'a>(
        &'a self,
        _request: SubscribeRequest<'a>,
    ) -> LocalBoxFuture<'a, Result<(), EndpointError>> {
        Box::pin(ready(Ok(())))
    }
}

/// The largest message that is read from a broker. One above `content-max` is still read, so that it can be counted.
pub(super) const READ_BYTES_MAX: u32 = 64 * 1024 * 1024;
/// How often the backlog of a busy webhook is measured.
pub(super) const BACKLOG_INTERVAL: Duration = Duration::from_secs(5);

/// What a broker has done with a message that it has confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Published {
    Stored,
    /// It has discarded the message, because no queue takes it.
    Unroutable,
}

/// What the names of an API's groups and queues are made from.
#[derive(Debug)]
pub(crate) struct ApiIdentity {
    pub(crate) id: Text,
    pub(crate) environment: Text,
    pub(crate) messaging: Option<Messaging>,
}

/// Gets each message that is still queued when its subscription ends, unless the broker keeps it.
pub(crate) type OnLoss = Rc<dyn Fn(&Message)>;

#[derive(Clone, Copy)]
pub(crate) struct SubscribeRequest<'a> {
    pub(crate) api: &'a ApiIdentity,
    pub(crate) topics: &'a [Text],
    pub(crate) client_identifier: &'a str,
    pub(crate) qos: Qos,
    /// The ID of the message after which to resume.
    pub(crate) cursor: Option<&'a str>,
    pub(crate) kind: &'a SubscriberKind,
    /// The attributes of the request.
    pub(crate) attributes: &'a Attributes,
    /// For the tasks of the subscription, which may outlive its client.
    pub(crate) tasks: &'a TaskTracker,
    pub(crate) on_loss: Option<&'a OnLoss>,
}

/// How a client takes its messages.
#[derive(Debug)]
pub(crate) enum SubscriberKind {
    Stream,
    /// It acknowledges up to `limit` messages at once, at its end. With a cursor it owns its position, and the broker's is
    /// left alone.
    Poll {
        limit: u32,
    },
    Push(Box<PushOptions>),
}

/// The subscription of a webhook. Times are in Unix milliseconds.
#[derive(Debug)]
pub(crate) struct PushOptions {
    /// The time that counts as the latest, if the broker has no position for it.
    pub(crate) since_ms: u64,
    /// Where the topics ended at that time; empty if that is unknown.
    pub(crate) start_position: String,
    /// The time to go back to, whatever position the broker has.
    pub(crate) replay_from_ms: Option<u64>,
    /// How many messages it delivers at once.
    pub(crate) concurrency: u16,
    /// Where a broker that knows it puts the number of unacknowledged messages.
    pub(crate) backlog: Arc<AtomicU64>,
}

/// The messages for one client. It ends after its first error.
pub(crate) type Subscription = LocalBoxStream<'static, Result<BrokerEvent, EndpointError>>;

pub(crate) enum BrokerEvent {
    /// The client has reached this position without a message. The first event is always one, and comes when messages
    /// can flow, which may take a consumer group seconds.
    Position(Option<Text>),
    Message(Delivery),
    /// Messages that are not acknowledged soon may go to another client.
    Rebalance,
}

pub(crate) struct Delivery {
    pub(crate) message: Box<Message>,
    pub(crate) receipt: BrokerReceipt,
    /// Whether the client gets it again unless it is acknowledged.
    pub(crate) is_kept: bool,
    /// Set if it cannot be decoded. The message then has only its metadata.
    pub(crate) defect: Option<Box<EndpointError>>,
}

/// Why an operation on a broker failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum EndpointError {
    /// Nothing was sent.
    #[error("{0}")]
    Unreachable(String),
    /// The credentials or the TLS handshake were rejected. Clients and failover treat it as [`Self::Unreachable`].
    #[error("{0}")]
    LoginRejected(String),
    /// The broker may have taken the message.
    #[error("{0}")]
    Disconnected(String),
    #[error("another connection of the client has taken over its session")]
    SessionTakenOver,
    #[error("{0}")]
    Rejected(String),
    /// The broker will never take this message, but may take others.
    #[error("{0}")]
    InvalidMessage(String),
    #[error("{0}")]
    InvalidConfiguration(String),
    #[error("invalid cursor: {0}")]
    InvalidCursor(String),
    #[error("the message is too large")]
    TooLarge,
    #[error("no queue is bound to the routing key of the message")]
    Unroutable,
    #[error("{0}")]
    Unreadable(String),
    #[error(transparent)]
    Overloaded(#[from] Shed),
}

/// Returns a subscription whose messages can flow at once.
pub(super) fn started(
    position: Option<Text>,
    messages: impl Stream<Item = Result<BrokerEvent, EndpointError>> + 'static,
) -> Subscription {
    stream::iter([Ok(BrokerEvent::Position(position))])
        .chain(messages)
        .boxed_local()
}

impl SubscribeRequest<'_> {
    /// Returns a name for the broker's state of this subscription. It differs between APIs and between topics, so that
    /// a client cannot collect messages through one and read them past the policies of another.
    pub(crate) fn state_name(&self, source: &str) -> String {
        let mut hasher = blake3::Hasher::new();
        let is_kept = if self.qos == Qos::None { "" } else { "kept" };
        for part in [
            self.api.id.as_str(),
            self.client_identifier,
            is_kept,
            source,
        ]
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

impl SubscriberKind {
    pub(crate) fn push(&self) -> Option<&PushOptions> {
        match self {
            Self::Push(options) => Some(options),
            Self::Stream | Self::Poll { .. } => None,
        }
    }
}

impl EndpointError {
    /// Whether another endpoint, or this one later, may succeed.
    pub(crate) fn is_outage(&self) -> bool {
        matches!(
            self,
            Self::Unreachable(_) | Self::LoginRejected(_) | Self::Disconnected(_)
        )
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
