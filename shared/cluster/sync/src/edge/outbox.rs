//! Acknowledgements on their way: at most five per second, a later one replaces an earlier one.

use tidegate_proto::sync::v1::{Ack, ack::Phase, edge_message};

use super::{Position, exchange::Effect, reply::send};
use crate::{pace::AckPace, wire::position_to_wire};

/// The acknowledgement that waits for its turn.
#[derive(Debug)]
pub(super) struct Outbox {
    pace: AckPace,
    waiting: Option<Ack>,
}

impl Outbox {
    pub(super) fn new(now_ms: u64) -> Self {
        Self {
            pace: AckPace::new(now_ms),
            waiting: None,
        }
    }

    /// Says that a position is active, and how long it took to prepare.
    pub(super) fn put(&mut self, position: Position, apply_ms: u32) {
        self.waiting = Some(Ack {
            position: Some(position_to_wire(&position)),
            phase: Phase::Active.into(),
            apply_ms,
        });
    }

    pub(super) fn clear(&mut self) {
        self.waiting = None;
    }

    /// When the next one may go; `None` when none waits.
    pub(super) fn ready_ms(&self) -> Option<u64> {
        self.waiting.is_some().then(|| self.pace.ready_ms())
    }

    pub(super) fn flush(&mut self, now_ms: u64, effects: &mut Vec<Effect>) {
        if let Some(ack) = self.waiting.take_if(|_| self.pace.take(now_ms)) {
            effects.push(send(edge_message::Kind::Ack(ack)));
        }
    }
}
