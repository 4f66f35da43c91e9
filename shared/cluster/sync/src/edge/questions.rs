//! Questions of operators. Most are for the driver; an order to run something is believed here or not at all.

use std::collections::VecDeque;

use bytes::Bytes;
use tidegate_proto::sync::v1::{self as proto, Ask, answer, ask};
use tidegate_view::{Hash, VerifyError};

use super::{
    Alarm, AlarmCode,
    exchange::Effect,
    reply::{answered, stale},
    trust::Trust,
};
use crate::wire::order_from_wire;

/// Time from a challenge to its order.
const GOOD_MS: u64 = 10_000;
/// Challenges open at a time; the oldest makes room.
const OPEN_MAX: usize = 8;

/// What is open between this edge and those who ask it.
#[derive(Debug)]
pub(super) struct Questions {
    edge_id: String,
    /// Challenges that no order has used, with their ends.
    challenges: VecDeque<(Hash, u64)>,
}

impl Questions {
    pub(super) fn new(edge_id: &str) -> Self {
        Self {
            edge_id: edge_id.to_owned(),
            challenges: VecDeque::new(),
        }
    }

    /// Says what to do about a question.
    ///
    /// # Errors
    /// An order that the control plane has not signed.
    pub(super) fn take(
        &mut self,
        ask: Ask,
        trust: &Trust,
        now_ms: u64,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Alarm> {
        effects.push(match ask.kind {
            Some(ask::Kind::Debug(signed)) => self.order(ask.id, signed, trust, now_ms)?,
            Some(ask::Kind::Challenge(_)) => Effect::Challenge(ask.id),
            Some(ask::Kind::Endpoints(_) | ask::Kind::KafkaSessions(_)) | None => Effect::Ask(ask),
        });
        Ok(())
    }

    fn order(
        &mut self,
        id: u64,
        signed: proto::SignedOrder,
        trust: &Trust,
        now_ms: u64,
    ) -> Result<Effect, Alarm> {
        let signed = order_from_wire(signed);
        let keyset = trust.keyset();
        let keyset = keyset.ok_or_else(|| Alarm::new(AlarmCode::Keyset, "an order before keys"))?;
        let open = self.open(now_ms);
        match keyset.verify_order(&signed, &self.edge_id, &open) {
            Ok(order) => {
                self.challenges.retain(|(open, _)| *open != order.challenge);
                Ok(Effect::Run(id, order))
            }
            // Whoever signed it was slow: no reason to leave the node.
            Err(error @ VerifyError::Stale) => Ok(stale(id, &error)),
            Err(error) => Err(error.into()),
        }
    }

    /// Opens a run: answers question `id` with a challenge, which is good for one order.
    pub(super) fn challenge(&mut self, id: u64, random: Hash, now_ms: u64) -> Effect {
        if self.challenges.len() >= OPEN_MAX {
            self.challenges.pop_front();
        }
        self.challenges.push_back((random, now_ms + GOOD_MS));
        answered(id, answer::Kind::Challenge(Bytes::copy_from_slice(&random)))
    }

    fn open(&mut self, now_ms: u64) -> Vec<Hash> {
        self.challenges.retain(|(_, end_ms)| now_ms <= *end_ms);
        self.challenges
            .iter()
            .map(|(challenge, _)| *challenge)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn challenges_end_after_ten_seconds_and_the_oldest_makes_room() {
        let mut questions = Questions::new("edge-1");
        questions.challenge(1, [1; 32], 0);
        questions.challenge(2, [2; 32], 5_000);
        assert_eq!(questions.open(10_000), [[1; 32], [2; 32]]);
        assert_eq!(questions.open(10_001), [[2; 32]]);
        for number in 3..11 {
            questions.challenge(1, [number; 32], 10_001);
        }
        let open = questions.open(10_001);
        assert_eq!((open.len(), open[0]), (8, [3; 32]));
    }
}
