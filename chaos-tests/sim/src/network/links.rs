//! The state of every link, and what happens to each message on it.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{sync::Notify, time::sleep};

use crate::dice::Dice;

/// A place in the network. Nodes count from 1, edges from [`EDGES`].
pub type Address = u64;

/// The address of the first edge.
pub const EDGES: Address = 1_000;

/// How all links behave that are not cut.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conditions {
    /// One-way delay, in milliseconds.
    pub delay_ms: Range<u64>,
    /// Messages of a thousand that never arrive.
    pub lost_permille: u64,
    /// Messages of a thousand that arrive twice.
    pub doubled_permille: u64,
}

impl Default for Conditions {
    fn default() -> Self {
        Self {
            delay_ms: 0..3,
            lost_permille: 0,
            doubled_permille: 0,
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
    dice: Dice,
    links: Mutex<Links>,
    /// No `watch`, which wakes in an order of chance: pieces of one stream would draw their fates in that order.
    changed: Notify,
}

#[derive(Debug, Default)]
struct Links {
    conditions: Conditions,
    cut: BTreeSet<(Address, Address)>,
    slow: BTreeMap<(Address, Address), Range<u64>>,
}

/// What becomes of one message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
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
                dice: Dice::new(seed),
                links: Mutex::default(),
                changed: Notify::new(),
            }),
        }
    }

    /// Replaces how links behave.
    pub fn set_conditions(&self, conditions: Conditions) {
        self.shared.links.lock().conditions = conditions;
    }

    /// Nothing sent from one place arrives at the other any more.
    pub fn cut(&self, from: Address, to: Address) {
        self.shared.links.lock().cut.insert((from, to));
        self.announce();
    }

    /// As [`Network::cut`], both ways.
    pub fn cut_both(&self, one: Address, other: Address) {
        self.cut(one, other);
        self.cut(other, one);
    }

    /// Cuts every link between two groups.
    pub fn separate(&self, these: &[Address], those: &[Address]) {
        for one in these {
            for other in those {
                self.cut_both(*one, *other);
            }
        }
    }

    /// Gives one direction a delay of its own, in milliseconds.
    pub fn slow(&self, from: Address, to: Address, delay_ms: Range<u64>) {
        self.shared.links.lock().slow.insert((from, to), delay_ms);
    }

    /// Restores one direction.
    pub fn restore(&self, from: Address, to: Address) {
        self.shared.links.lock().cut.remove(&(from, to));
        self.announce();
    }

    /// Restores everything.
    pub fn heal(&self) {
        *self.shared.links.lock() = Links::default();
        self.announce();
    }

    /// True if nothing gets from one place to the other.
    #[must_use]
    pub fn is_cut(&self, from: Address, to: Address) -> bool {
        self.shared.links.lock().cut.contains(&(from, to))
    }

    /// Decides about one message.
    #[must_use]
    pub fn fate(&self, from: Address, to: Address) -> Fate {
        let links = self.shared.links.lock();
        let Conditions {
            delay_ms,
            lost_permille,
            ..
        } = &links.conditions;
        let delay_ms = links.slow.get(&(from, to)).unwrap_or(delay_ms).clone();
        let delay = Duration::from_millis(self.shared.dice.within(delay_ms));
        let is_lost = self.shared.dice.permille(*lost_permille);
        if is_lost || links.cut.contains(&(from, to)) {
            Fate::Lost
        } else {
            Fate::Arrives(delay)
        }
    }

    /// Decides whether a message arrives twice.
    #[must_use]
    pub(super) fn is_doubled(&self) -> bool {
        let chances = self.shared.links.lock().conditions.doubled_permille;
        self.shared.dice.permille(chances)
    }

    /// Takes the time of one message on a connection, which repeats what is lost and waits while the link is cut.
    pub(super) async fn travel(&self, from: Address, to: Address) {
        loop {
            match self.fate(from, to) {
                Fate::Arrives(delay) => return sleep(delay).await,
                // The timeout of a repetition.
                Fate::Lost if !self.is_cut(from, to) => sleep(Duration::from_millis(200)).await,
                Fate::Lost => self.shared.changed.notified().await,
            }
        }
    }

    fn announce(&self) {
        self.shared.changed.notify_waiters();
    }
}
