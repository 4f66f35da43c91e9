//! Connects the task that owns a broker's subscription to the client that reads it.

use futures::{StreamExt as _, stream};
use tidegate_policy::Message;
use tokio::sync::mpsc;

use super::{Delivery, EndpointError, Event, Receipt, Subscription, connector::started};

/// How many messages a broker may send ahead of their acknowledgements.
pub(super) const WINDOW: u16 = 32;

/// The task's side. `A` identifies a message to its broker.
pub(super) struct DeliverySender<A> {
    messages: mpsc::Sender<Result<(Box<Message>, A), EndpointError>>,
}

/// The messages that the client has acknowledged. It holds no more than were delivered, and ends when the subscription
/// and all its receipts are dropped.
pub(super) type Acknowledged<A> = mpsc::UnboundedReceiver<A>;

pub(super) fn delivery_channel<A: 'static>() -> (DeliverySender<A>, Acknowledged<A>, Subscription) {
    let (sender, mut receiver) =
        mpsc::channel::<Result<(Box<Message>, A), EndpointError>>(WINDOW.into());
    let (acknowledge, acknowledged) = mpsc::unbounded_channel();
    let messages = stream::poll_fn(move |cx| receiver.poll_recv(cx)).map(move |received| {
        let (message, id) = received?;
        let acknowledge = acknowledge.clone();
        // If the task has exited, the broker delivers the message again.
        let receipt = Receipt::Windowed(Box::new(move || drop(acknowledge.send(id))));
        Ok(Event::Message(Delivery { message, receipt }))
    });
    (
        DeliverySender { messages: sender },
        acknowledged,
        started(None, messages),
    )
}

impl<A> DeliverySender<A> {
    /// Passes a message on, waiting while the client is behind.
    pub(super) async fn deliver(&self, message: Message, id: A) {
        // If the client has left, the message stays unacknowledged.
        let _ = self.messages.send(Ok((Box::new(message), id))).await;
    }

    pub(super) async fn fail(&self, error: EndpointError) {
        let _ = self.messages.send(Err(error)).await;
    }
}
