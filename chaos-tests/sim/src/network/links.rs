//! The state of every link, and what happens to each message on it.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{sync::Notify, time::sleep};

use crate::rng::SimRng;

/// A network address. Nodes count from 1, edges from [`EDGES`].
pub type Address = u64;

/// The address of the first edge.
pub const EDGES: Address = 1_000;

/// How all links behave that are not cut.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conditions {
    /// One-way delay, in milliseconds.
    pub delay_ms: Range<u64>,
    /// Loss rate in permille.
    pub lost_permille: u64,
    /// Duplication rate in permille.
    pub duplicated_permille: u64,
}

impl Default for Conditions {
    fn default() -> Self {
        Self {
            delay_ms: 0..3,
            lost_permille: 0,
            duplicated_permille: 0,
        }
    }
}

/// The state of all links. Clones share it.
#[derive(Debug, Clone)]
pub struct Network {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    rng: SimRng,
    links: Mutex<Links>,
    /// Not a `watch`, which wakes in random order: frames of one stream would draw their random
    /// numbers in that order.
    changed: Notify,
}

#[derive(Debug, Default)]
struct Links {
    conditions: Conditions,
    cut: BTreeSet<(Address, Address)>,
    slow: BTreeMap<(Address, Address), Range<u64>>,
}

/// Delivery outcome of one message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delivery {
    /// It never arrives.
    Lost,
    /// It arrives after this delay.
    Arrives(Duration),
}

impl Network {
    /// A quick and reliable network.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            shared: Arc::new(Shared {
                rng: SimRng::new(seed),
                links: Mutex::default(),
                changed: Notify::new(),
            }),
        }
    }

    /// Replaces how links behave.
    pub fn set_conditions(&self, conditions: Conditions) {
        self.shared.links.lock().conditions = conditions;
    }

    /// Drops everything sent from one address to the other.
    pub fn cut(&self, from: Address, to: Address) {
        self.shared.links.lock().cut.insert((from, to));
        self.notify_changed();
    }

    /// As [`Network::cut`], both ways.
    pub fn cut_both(&self, one: Address, other: Address) {
        self.cut(one, other);
        self.cut(other, one);
    }

    /// Cuts every link between two groups.
    pub fn partition(&self, these: &[Address], those: &[Address]) {
        for one in these {
            for other in those {
                self.cut_both(*one, *other);
            }
        }
    }

    /// Sets the delay of one direction, in milliseconds.
    pub fn slow(&self, from: Address, to: Address, delay_ms: Range<u64>) {
        self.shared.links.lock().slow.insert((from, to), delay_ms);
    }

    /// Restores one direction.
    pub fn restore(&self, from: Address, to: Address) {
        self.shared.links.lock().cut.remove(&(from, to));
        self.notify_changed();
    }

    /// Restores everything.
    pub fn heal(&self) {
        *self.shared.links.lock() = Links::default();
        self.notify_changed();
    }

    /// Returns true if this direction is cut.
    #[must_use]
    pub fn is_cut(&self, from: Address, to: Address) -> bool {
        self.shared.links.lock().cut.contains(&(from, to))
    }

    /// Draws the delivery outcome of one message.
    #[must_use]
    pub fn delivery(&self, from: Address, to: Address) -> Delivery {
        let links = self.shared.links.lock();
        let Conditions {
            delay_ms,
            lost_permille,
            ..
        } = &links.conditions;
        let delay_ms = links.slow.get(&(from, to)).unwrap_or(delay_ms).clone();
        let delay = Duration::from_millis(self.shared.rng.range(delay_ms));
        let is_lost = self.shared.rng.permille(*lost_permille);
        if is_lost || links.cut.contains(&(from, to)) {
            Delivery::Lost
        } else {
            Delivery::Arrives(delay)
        }
    }

    /// Decides whether a message arrives twice.
    #[must_use]
    pub(super) fn is_duplicated(&self) -> bool {
        let chances = self.shared.links.lock().conditions.duplicated_permille;
        self.shared.rng.permille(chances)
    }

    /// Waits for one message to be delivered on a reliable connection, which retransmits and stalls
    /// while the link is cut.
    pub(super) async fn transmit(&self, from: Address, to: Address) {
        loop {
            match self.delivery(from, to) {
                Delivery::Arrives(delay) => return sleep(delay).await,
                // Retransmission timeout.
                Delivery::Lost if !self.is_cut(from, to) => sleep(Duration::from_millis(200)).await,
                Delivery::Lost => self.shared.changed.notified().await,
            }
        }
    }

    fn notify_changed(&self) {
        self.shared.changed.notify_waiters();
    }
}
