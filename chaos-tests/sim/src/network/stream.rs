//! Connections between edges and nodes: messages arrive in order, late, or not before the link is restored.

use tokio::sync::mpsc;

use super::links::{Address, Network};
use crate::scheduler::Host;

/// Messages that fit into a connection before its sender waits.
const IN_FLIGHT: usize = 64;

/// One end of a connection.
#[derive(Debug)]
pub struct Duplex<Out, In> {
    /// Sends to the other end. Dropping it closes that direction.
    pub outbox: mpsc::Sender<Out>,
    /// Receives from the other end; closes when that end is dropped.
    pub inbox: mpsc::Receiver<In>,
}

/// Opens a connection between two addresses. `carrier` is the process that forwards the messages.
#[must_use]
pub fn pipe<There: Send + 'static, Back: Send + 'static>(
    network: &Network,
    carrier: &Host,
    near: Address,
    far: Address,
) -> (Duplex<There, Back>, Duplex<Back, There>) {
    let (outbox, there) = carry(network, carrier, near, far);
    let (back, inbox) = carry(network, carrier, far, near);
    let near = Duplex { outbox, inbox };
    let far = Duplex {
        outbox: back,
        inbox: there,
    };
    (near, far)
}

fn carry<T: Send + 'static>(
    network: &Network,
    carrier: &Host,
    from: Address,
    to: Address,
) -> (mpsc::Sender<T>, mpsc::Receiver<T>) {
    let (sender, mut sent) = mpsc::channel(IN_FLIGHT);
    let (arrived, receiver) = mpsc::channel(IN_FLIGHT);
    let network = network.clone();
    carrier.run(async move {
        while let Some(message) = sent.recv().await {
            network.transmit(from, to).await;
            if arrived.send(message).await.is_err() {
                return;
            }
        }
        // The close is delayed like a message.
        network.transmit(from, to).await;
    });
    (sender, receiver)
}
