//! Connects the task that owns a broker's subscription to the client that reads it.

use std::{cell::Cell, rc::Rc};

use futures::{StreamExt as _, stream};
use tidegate_edge_core::shares::SHARE_BACKOFF;
use tidegate_policy::{
    Message,
    budget::{ApiShares, Permit, Resource},
};
use tokio::sync::{Notify, mpsc};

use super::{
    BrokerEvent, BrokerReceipt, Delivery, EndpointError, OnLoss, SubscriberKind, Subscription,
    connector::started, receipt::Sent,
};

/// How many messages a broker may send ahead of what a client has taken.
pub(super) const WINDOW: u16 = 32;

/// A message, what identifies it to its broker, whether that keeps it until it is acknowledged, and its memory in the queue.
type Received<A> = Result<(Queued, A, bool, Permit), EndpointError>;

/// A message that reports its loss unless the client takes it.
struct Queued {
    message: Option<Box<Message>>,
    on_loss: Option<OnLoss>,
}

impl Drop for Queued {
    fn drop(&mut self) {
        if let (Some(message), Some(on_loss)) = (self.message.as_deref(), &self.on_loss) {
            on_loss(message);
        }
    }
}

/// The task's side. `A` identifies a message to its broker.
pub(super) struct DeliverySender<A> {
    messages: mpsc::Sender<Received<A>>,
    demand: Rc<Demand>,
    on_loss: Option<OnLoss>,
    shares: ApiShares,
}

/// What a client that polls, or a webhook, still wants.
#[derive(Default)]
struct Demand {
    /// How many messages it holds at most; 0 for a stream.
    limit: u32,
    /// The messages that were passed on, and are not acknowledged.
    held: Cell<u32>,
    /// Those of them that never will be, as after a filter. Up to a window of them do not count for the limit.
    abandoned: Cell<u32>,
    is_waiting: Cell<bool>,
    changed: Notify,
}

/// One message in the counts of a [`Demand`].
struct Held(Option<Rc<Demand>>);

impl Held {
    fn acknowledge(mut self) {
        self.0
            .take()
            .into_iter()
            .for_each(|demand| demand.held.update(|held| held.saturating_sub(1)));
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        self.0.iter().for_each(|demand| {
            demand
                .abandoned
                .update(|count| (count + 1).min(WINDOW.into()))
        });
    }
}

/// The messages that the client has acknowledged. It holds no more than were delivered, and ends when the subscription
/// and all its receipts are dropped.
pub(super) type Acknowledged<A> = mpsc::UnboundedReceiver<(A, Sent)>;

/// Returns how many unacknowledged messages a broker may send at first.
pub(super) fn first_window(kind: &SubscriberKind) -> u16 {
    match kind {
        SubscriberKind::Stream => WINDOW,
        SubscriberKind::Poll { limit } => {
            u16::try_from(*limit).map_or(WINDOW, |limit| limit.min(WINDOW))
        }
        SubscriberKind::Push(options) => options.concurrency,
    }
}

pub(super) fn delivery_channel<A: 'static>(
    kind: &SubscriberKind,
    on_loss: Option<&OnLoss>,
    shares: &ApiShares,
) -> (DeliverySender<A>, Acknowledged<A>, Subscription) {
    let (messages, mut receiver) = mpsc::channel::<Received<A>>(WINDOW.into());
    let (acknowledge, acknowledged) = mpsc::unbounded_channel();
    let limit = match kind {
        SubscriberKind::Stream => 0,
        SubscriberKind::Poll { limit } => *limit,
        SubscriberKind::Push(options) => options.concurrency.into(),
    };
    let demand = Rc::new(Demand {
        limit,
        ..Demand::default()
    });
    let (sender, reader) = (
        DeliverySender {
            messages,
            demand: Rc::clone(&demand),
            on_loss: on_loss.cloned(),
            shares: shares.clone(),
        },
        Rc::clone(&demand),
    );
    let received = stream::poll_fn(move |cx| {
        let received = receiver.poll_recv(cx);
        if reader.limit > 0 && received.is_pending() && receiver.is_empty() {
            reader.is_waiting.set(true);
            reader.changed.notify_waiters();
        }
        received
    });
    let events = received.map(move |received| {
        let (mut queued, id, is_kept, _memory) = received?;
        let (acknowledge, held) = (acknowledge.clone(), Held(Some(Rc::clone(&demand))));
        let receipt = BrokerReceipt::Windowed(Box::new(move |sent| {
            held.acknowledge();
            // If the task has exited, the broker delivers the message again.
            let _ = acknowledge.send((id, sent));
        }));
        Ok(BrokerEvent::Message(Delivery {
            message: queued.message.take().unwrap_or_default(),
            receipt,
            is_kept,
            defect: None,
        }))
    });
    (sender, acknowledged, started(None, events))
}

/// Tells a client that waits for it that its acknowledgement was sent.
pub(super) fn confirm(sent: Sent) {
    // It may have stopped waiting.
    let _ = sent.map(|sent| sent.send(()));
}

impl<A> DeliverySender<A> {
    /// Passes a message on, waiting while the client is behind.
    pub(super) async fn deliver(&self, message: Message, id: A, is_kept: bool) {
        self.demand.held.update(|held| held.saturating_add(1));
        self.demand.is_waiting.set(false);
        let memory = self
            .shares
            .charge(Resource::Memory, message.payload().len());
        let queued = Queued {
            message: Some(Box::new(message)),
            on_loss: self.on_loss.clone().filter(|_| !is_kept),
        };
        // If the client has left, the message stays unacknowledged.
        let _ = self.messages.send(Ok((queued, id, is_kept, memory))).await;
    }

    /// Waits while the API is over its share of memory and the client has messages left to take.
    pub(super) async fn wait_for_memory(&self) {
        let mut backoff = SHARE_BACKOFF;
        while self.shares.has_excess(Resource::Memory)
            && self.messages.capacity() < WINDOW.into()
            && !self.messages.is_closed()
        {
            if backoff.failures() == 0 {
                self.shares.shed(Resource::Memory);
            }
            // Boxed, because idle clients hold this future.
            Box::pin(tokio::time::sleep(backoff.next_delay())).await;
        }
    }

    pub(super) async fn fail(&self, error: EndpointError) {
        let _ = self.messages.send(Err(error)).await;
    }

    /// Waits until the client takes no more messages. It may still acknowledge some.
    pub(super) async fn closed(&self) {
        self.messages.closed().await;
    }

    /// Returns how many messages were passed on, and are not acknowledged.
    pub(super) fn held(&self) -> u32 {
        self.demand.held.get()
    }

    /// Whether the client has a limit, and so [`Self::wanted`] returns.
    pub(super) fn has_limit(&self) -> bool {
        self.demand.limit > 0
    }

    /// Waits until a client with a limit holds at least `held_min` messages and wants more, and returns the next window.
    /// Messages beyond its limit would be returned, and some queues discard those after a number of returns.
    pub(super) async fn wanted(&self, held_min: u32) -> u16 {
        let Demand {
            limit,
            abandoned,
            is_waiting,
            changed,
            ..
        } = &*self.demand;
        let limit = || limit.saturating_add(abandoned.get());
        while !is_waiting.get() || !(held_min..limit()).contains(&self.held()) {
            changed.notified().await;
        }
        first_window(&SubscriberKind::Poll {
            limit: limit() - self.held(),
        })
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use tidegate_policy::budget::Budgets;

    use super::*;

    fn open(kind: &SubscriberKind) -> (DeliverySender<u16>, Acknowledged<u16>, Subscription) {
        delivery_channel(
            kind,
            None,
            &Budgets::with_total(Resource::Memory, 1 << 20).of("news"),
        )
    }

    /// Returns false if the broker has to wait.
    fn deliver(sender: &DeliverySender<u16>, id: u16) -> bool {
        sender
            .deliver(Message::default(), id, true)
            .now_or_never()
            .is_some()
    }

    /// Reads until the client has to wait.
    fn read(client: &mut Subscription) -> Vec<BrokerReceipt> {
        let mut receipts = Vec::new();
        while let Some(event) = client.next().now_or_never().flatten() {
            if let BrokerEvent::Message(delivery) = event.unwrap() {
                receipts.push(delivery.receipt);
            }
        }
        receipts
    }

    #[test]
    fn a_slow_client_stops_its_broker_after_one_window() {
        let (sender, _acknowledged, mut client) = open(&SubscriberKind::Stream);
        assert!((0..WINDOW).all(|id| deliver(&sender, id)));
        assert!(!deliver(&sender, WINDOW));
        assert_eq!(read(&mut client).len(), usize::from(WINDOW));
        assert!(deliver(&sender, WINDOW));
    }

    #[test]
    fn a_receipt_outlives_its_client_and_a_dropped_one_acknowledges_nothing() {
        let (sender, mut acknowledged, mut client) = open(&SubscriberKind::Stream);
        assert!(deliver(&sender, 1) && deliver(&sender, 2));
        let last = read(&mut client).pop().unwrap();
        drop(client);
        last.acknowledge();
        assert_eq!(acknowledged.try_recv().unwrap().0, 2);
        assert!(matches!(acknowledged.recv().now_or_never(), Some(None)));
    }

    #[test]
    fn a_poll_asks_for_its_limit_and_for_what_a_filter_has_taken() {
        let (sender, _acknowledged, mut client) = open(&SubscriberKind::Poll { limit: 2 });
        let wanted = || sender.wanted(0).now_or_never();
        assert_eq!(wanted(), None);
        assert!(read(&mut client).is_empty());
        assert_eq!(wanted(), Some(2));
        assert!(deliver(&sender, 1) && deliver(&sender, 2));
        let mut receipts = read(&mut client);
        assert_eq!(wanted(), None);
        receipts.truncate(1);
        assert_eq!(wanted(), Some(1));
    }

    #[test]
    fn unread_messages_that_the_broker_does_not_keep_are_reported() {
        let lost = Rc::new(Cell::new(0_u32));
        let count = Rc::clone(&lost);
        let on_loss: OnLoss = Rc::new(move |_: &Message| count.set(count.get() + 1));
        let budgets = Budgets::with_total(Resource::Memory, 1 << 20);
        let (sender, _acknowledged, mut client) =
            delivery_channel::<u16>(&SubscriberKind::Stream, Some(&on_loss), &budgets.of("news"));
        let send = |is_kept| {
            sender
                .deliver(Message::default(), 0, is_kept)
                .now_or_never()
                .unwrap()
        };
        send(false);
        assert_eq!(read(&mut client).len(), 1);
        send(false);
        send(true);
        drop(client);
        assert_eq!(lost.get(), 1);
        send(false);
        assert_eq!(lost.get(), 2);
    }
}
