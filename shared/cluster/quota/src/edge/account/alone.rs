//! What an account does while no owner decides.

use super::state::Account;
use crate::edge::Answer;
use crate::edge::hand::Hand;
use crate::edge::lot::Lot;
use crate::mode::Unreachable;

/// Going on without an owner.
#[derive(Clone, Copy, Debug)]
pub(super) struct Alone {
    since_ms: u64,
    used: u64,
}

impl Account {
    /// Decides without an owner, as the policy wants it.
    pub(super) fn decide_alone(&mut self, hand: &Hand, weight: u64, now_ms: u64) -> Answer {
        if self.share == 0
            && let Some(lot) = &self.running
        {
            self.share = lot.granted - lot.returned;
        }
        let alone = self.alone.get_or_insert(Alone {
            since_ms: now_ms,
            used: 0,
        });
        let is_allowed = match self.terms.unreachable {
            Unreachable::Closed => false,
            Unreachable::Open => true,
            Unreachable::LastLease { for_ms } => {
                let time_ms = now_ms.saturating_sub(alone.since_ms).min(for_ms);
                let due = u128::from(self.share) * u128::from(time_ms)
                    / u128::from(self.terms.length_ms.max(1));
                u128::from(alone.used) + u128::from(weight) <= due
            }
        };
        if is_allowed {
            alone.used = alone.used.saturating_add(weight);
            if self.running.is_none() {
                self.open(hand, Lot::own(now_ms, self.terms.length_ms));
            }
            if let Some(lot) = &mut self.running {
                lot.overdrawn = lot.overdrawn.saturating_add(weight);
                hand.set_held(lot.held());
            }
        }
        Answer::Alone { is_allowed }
    }
}
