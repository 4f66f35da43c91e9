//! What was used before there were tokens for it.

use super::hand::Hand;
use super::{DEBT_WINDOWS_MAX, Terms, WAIT_MS_MAX};

/// Weight that is charged to a counter and has no tokens yet: the next ones pay it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Debt {
    weight: u64,
    /// Since when the owner is asked for tokens and has said nothing.
    asked_ms: Option<u64>,
}

impl Debt {
    pub(super) fn weight(&self) -> u64 {
        self.weight
    }

    /// Adds what was used, up to [`DEBT_WINDOWS_MAX`].
    pub(super) fn add(&mut self, weight: u64, terms: &Terms) {
        let most = terms.limit.max(1).saturating_mul(DEBT_WINDOWS_MAX);
        self.weight = self.weight.saturating_add(weight).min(most);
    }

    pub(super) fn pay(&mut self, hand: &Hand) {
        if self.weight > 0 {
            self.weight -= hand.remove_some(self.weight);
        }
    }

    pub(super) fn forgive(&mut self) {
        self.weight = 0;
    }

    pub(super) fn ask(&mut self, now_ms: u64) {
        self.asked_ms.get_or_insert(now_ms);
    }

    pub(super) fn answered(&mut self) {
        self.asked_ms = None;
    }

    /// Whether the owner has had time enough to answer.
    pub(super) fn is_unheard(&self, now_ms: u64) -> bool {
        self.asked_ms
            .is_some_and(|asked_ms| now_ms >= asked_ms + WAIT_MS_MAX)
    }

    /// The time in which the limit allows as much.
    pub(super) fn length_ms(&self, terms: &Terms) -> u64 {
        let weight_ms = u128::from(self.weight) * u128::from(terms.length_ms);
        let length_ms = weight_ms.div_ceil(u128::from(terms.limit.max(1)));
        u64::try_from(length_ms).unwrap_or(u64::MAX)
    }
}
