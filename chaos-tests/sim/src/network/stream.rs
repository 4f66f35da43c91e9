//! Connections between edges and nodes: messages arrive in order, late, or not before the link is restored.

use tokio::sync::mpsc;

use super::links::{Address, Network};
use crate::scheduler::Host;

/// Messages that fit into a connection before its sender waits.
const IN_FLIGHT: usize = 64;

/// One end of a connection.
#[derive(Debug)]
pub struct Duplex<Out, In> {
    /// Towards the other end. Dropping it ends that direction.
    pub outbox: mpsc::Sender<Out>,
    /// From the other end; ends when the other end is gone.
    pub inbox: mpsc::Receiver<In>,
}

/// Opens a connection between two places. `carrier` is the process that carries the messages.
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
            network.travel(from, to).await;
            if arrived.send(message).await.is_err() {
                return;
            }
        }
        // The end of a connection has to get there too.
        network.travel(from, to).await;
    });
    (sender, receiver)
}
