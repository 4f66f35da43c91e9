//! Pending acks: at most five per second, and a later one replaces an earlier one.

use tidegate_proto::sync::v1::{Ack, ack::Phase, edge_message};

use super::{Position, exchange::Effect, reply::send};
use crate::{timers::AckLimiter, wire::position_to_wire};

/// Holds the ack that waits for the rate limiter.
#[derive(Debug)]
pub(super) struct Outbox {
    limiter: AckLimiter,
    waiting: Option<Ack>,
}

impl Outbox {
    pub(super) fn new(now_ms: u64) -> Self {
        Self {
            limiter: AckLimiter::new(now_ms),
            waiting: None,
        }
    }

    /// Queues an ack that `position` is active, with its apply time.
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

    /// Returns when the pending ack may be sent, or `None` if there is none.
    pub(super) fn ready_ms(&self) -> Option<u64> {
        self.waiting.is_some().then(|| self.limiter.ready_ms())
    }

    pub(super) fn flush(&mut self, now_ms: u64, effects: &mut Vec<Effect>) {
        if let Some(ack) = self.waiting.take_if(|_| self.limiter.take(now_ms)) {
            effects.push(send(edge_message::Kind::Ack(ack)));
        }
    }
}
