//! Acknowledges one message to its broker.

use tidegate_edge_kafka_client as kafka;
use tokio::sync::oneshot;

/// Fires when an acknowledgement has been sent.
pub(super) type Sent = Option<oneshot::Sender<()>>;

/// Keeps its subscription open. If it is dropped, the message stays unacknowledged.
#[derive(Default)]
pub(crate) enum BrokerReceipt {
    #[default]
    None,
    Kafka(kafka::Receipt),
    /// Of a broker that sends only a few messages ahead of their acknowledgements.
    Windowed(Box<dyn FnOnce(Sent)>),
}

impl BrokerReceipt {
    pub(crate) fn acknowledge(self) {
        match self {
            Self::None => {}
            Self::Kafka(receipt) => receipt.acknowledge(),
            Self::Windowed(acknowledge) => acknowledge(None),
        }
    }

    /// Acknowledges the message, and returns whether that has reached the connection to the broker.
    pub(crate) async fn acknowledge_and_wait(self) -> bool {
        let Self::Windowed(acknowledge) = self else {
            self.acknowledge();
            return true;
        };
        let (sent, is_sent) = oneshot::channel();
        acknowledge(Some(sent));
        is_sent.await.is_ok()
    }

    /// Lets the broker take the message back while it waits.
    pub(crate) fn pause(&self) {
        if let Self::Kafka(receipt) = self {
            receipt.pause();
        }
    }

    /// Ends a pause. Returns false if the broker has taken the message back.
    pub(crate) fn resume(&self) -> bool {
        match self {
            Self::Kafka(receipt) => receipt.resume(),
            Self::None | Self::Windowed(_) => true,
        }
    }

    /// Gives up the last message of a subscription, which no client has got. Returns whether that undoes a commit.
    pub(crate) fn give_back(self) -> bool {
        match self {
            Self::Kafka(receipt) => receipt.give_back(),
            Self::None | Self::Windowed(_) => false,
        }
    }
}
