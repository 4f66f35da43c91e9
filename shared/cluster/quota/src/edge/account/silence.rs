//! What becomes of an account whose owner does not know it any more.

use super::state::Account;
use crate::edge::hand::Hand;
use crate::edge::lot::Lot;
use crate::time::UNANSWERED_MS;

impl Account {
    /// Whether the owner may have folded the account, because it has not heard of it for long.
    pub(in crate::edge) fn is_unanswered(&self, now_ms: u64) -> bool {
        self.running.is_some_and(|lot| lot.window > 0)
            && now_ms >= self.answered_ms.saturating_add(UNANSWERED_MS)
    }

    /// Goes on in a new account.
    pub(in crate::edge) fn begin_again(&mut self, hand: &Hand, number: u64) {
        self.number = number;
        (self.sent, self.next) = (None, None);
        self.disown(hand);
        if self.is_async() {
            self.balance(hand);
        }
    }

    /// Goes on under another owner, if one gives tokens of a new window before the running one has ended.
    pub(super) fn change_owner(&mut self, hand: &Hand, now_ms: u64) {
        let is_open = |lot: &Lot| lot.window > 0 && now_ms < lot.until_ms;
        if let Some(lot) = self.running.filter(is_open) {
            self.ended = self.ended.max(lot.window);
            self.disown(hand);
        }
    }

    /// Makes the running window one without an owner. What its owner knows of, and the tokens in hand, are spent there; what
    /// it does not know is told again.
    fn disown(&mut self, hand: &Hand) {
        let (left, is_async) = (hand.close(), self.is_async());
        let Some(lot) = &mut self.running else {
            return;
        };
        let spent = match is_async {
            true => lot.told,
            false => lot.told.max(lot.granted - lot.returned),
        };
        let used = lot.used(left);
        let untold = used.saturating_sub(spent);
        self.used_before = self.used_before.saturating_add(used - untold);
        // Without leases an edge has given itself what it used.
        let (granted, overdrawn) = if is_async { (untold, 0) } else { (0, untold) };
        *lot = Lot {
            granted,
            overdrawn,
            from_ms: lot.from_ms,
            until_ms: lot.until_ms,
            latest_ms: lot.latest_ms,
            reset_ms: lot.reset_ms,
            others: lot.others.saturating_add(spent),
            ..Lot::default()
        };
        hand.set_end(lot.until_ms, lot.reset_ms);
        hand.set_held(lot.held());
    }
}
