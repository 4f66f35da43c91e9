//! Byzantine nodes and relays, which drop, replay or corrupt messages to edges.

use std::collections::BTreeSet;

use bytes::Bytes;
use parking_lot::Mutex;
use tidegate_proto::sync::v1::{NodeMessage, node_message};

use crate::{network::Address, rng::SimRng};

/// Number of messages stored for replay.
const HISTORY_MAX: usize = 64;
/// Copies of one message that make a flood.
const FLOOD: usize = 40;

/// The Byzantine nodes and the messages available for replay.
#[derive(Debug)]
pub struct ByzantineNodes {
    rng: SimRng,
    faulty: Mutex<BTreeSet<Address>>,
    history: Mutex<Vec<NodeMessage>>,
}

impl ByzantineNodes {
    /// Starts with no Byzantine nodes.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            rng: SimRng::new(seed),
            faulty: Mutex::default(),
            history: Mutex::default(),
        }
    }

    /// Makes a node Byzantine, or correct again.
    pub fn set(&self, node: Address, is_faulty: bool) {
        let mut faulty = self.faulty.lock();
        if is_faulty {
            faulty.insert(node);
        } else {
            faulty.remove(&node);
        }
    }

    /// Returns what is delivered in place of a message to an edge.
    pub(crate) fn intercept(&self, node: Address, message: NodeMessage) -> Vec<NodeMessage> {
        let is_faulty = self.faulty.lock().contains(&node);
        let mut history = self.history.lock();
        if history.len() < HISTORY_MAX {
            history.push(message.clone());
        } else {
            history[self.rng.index(HISTORY_MAX)] = message.clone();
        }
        if !is_faulty {
            return vec![message];
        }
        match self.rng.range(0..10) {
            0 => Vec::new(),
            1 => vec![self.rng.pick(&history).cloned().unwrap_or(message)],
            2 => {
                let old = self.rng.pick(&history).cloned();
                old.into_iter().chain([message]).collect()
            }
            3 => vec![message; FLOOD],
            4..=6 => vec![self.corrupt(message)],
            _ => vec![message],
        }
    }

    fn corrupt(&self, mut message: NodeMessage) -> NodeMessage {
        match &mut message.kind {
            Some(node_message::Kind::Changes(chunk)) => self.mutate(chunk),
            Some(node_message::Kind::Update(update)) => {
                if let Some(target) = &mut update.target {
                    self.mutate(&mut target.manifest);
                }
            }
            Some(node_message::Kind::Offer(offer)) => {
                if let Some(target) = &mut offer.target {
                    self.mutate(&mut target.signature);
                }
            }
            Some(node_message::Kind::Activate(activate)) => activate.revision += 1,
            Some(node_message::Kind::Objects(objects)) => {
                objects.objects.pop();
            }
            Some(node_message::Kind::Nodes(nodes)) => {
                nodes.nodes.pop();
            }
            _ => {}
        }
        message
    }

    /// Flips one bit or truncates.
    fn mutate(&self, bytes: &mut Bytes) {
        let mut changed = bytes.to_vec();
        let at = self.rng.index(changed.len());
        if self.rng.permille(300) {
            changed.truncate(at);
        } else if let Some(byte) = changed.get_mut(at) {
            *byte ^= 1 << self.rng.range(0..8);
        }
        *bytes = changed.into();
    }
}
