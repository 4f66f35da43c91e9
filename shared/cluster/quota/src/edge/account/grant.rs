//! Applies the owner's grants.

use super::state::{Account, PATIENCE_MS};
use crate::Grant;
use crate::edge::hand::{Hand, TOKENS_MAX};
use crate::edge::lot::Lot;

impl Account {
    /// Takes what the owner gave. Returns whether requests that wait should ask again.
    pub(in crate::edge) fn granted(&mut self, hand: &Hand, grant: &Grant, now_ms: u64) -> bool {
        if grant.account != self.number {
            return false;
        }
        let grant = &Grant {
            granted: grant.granted.min(TOKENS_MAX),
            ..*grant
        };
        self.follow(hand, now_ms);
        self.answered_ms = self.answered_ms.max(grant.sent_ms);
        self.debt.answered();
        if grant.window == 0 {
            self.refused_ms = None;
            self.undecided_until_ms = now_ms.saturating_add(grant.retry_ms);
            self.is_crowded = grant.is_crowded;
            return true;
        }
        if grant.window <= self.ended {
            return false;
        }
        // Tokens of a window to come decide nothing yet.
        if grant.opens_ms == 0 {
            self.undecided_until_ms = 0;
            self.alone = None;
        }
        // The answer was written after the question was sent, and before it arrived.
        let since_ms = if self.is_rate() {
            now_ms
        } else {
            grant.sent_ms
        };
        let told = Lot::of(grant, since_ms, now_ms);
        let running = self.running.map(|lot| lot.window);
        if running.is_some_and(|running| running > grant.window) {
            return false;
        }
        let is_new = running != Some(grant.window);
        if is_new {
            if grant.opens_ms > 0 {
                self.prepare(grant, told);
                return false;
            }
            self.enter(hand, told, now_ms);
        }
        let is_news = self.receive(hand, grant, &told);
        // Tokens that come after the end of their window are nothing either.
        if grant.retry_ms > 0 || told.until_ms <= now_ms {
            self.refused_ms = self.refused_ms.max(Some(grant.sent_ms));
        }
        self.pay(hand, now_ms);
        is_news || is_new
    }

    /// Follows the owner into a window that is open now.
    fn enter(&mut self, hand: &Hand, told: Lot, now_ms: u64) {
        let next = self.next.take_if(|next| next.window <= told.window);
        let next = next.filter(|next| next.window == told.window);
        // Tokens of a rate may be used late, so that its windows overlap here.
        if next.is_none() && !self.is_rate() {
            self.change_owner(hand, now_ms);
        }
        match &mut self.running {
            // What was used without an owner belongs to the window that the owner has open.
            Some(lot) if lot.window == 0 => {
                *lot = Lot {
                    granted: lot.granted,
                    returned: lot.returned,
                    overdrawn: lot.overdrawn,
                    reset_ms: lot.reset_within(&told, self.terms.length_ms),
                    ..told
                }
            }
            _ => self.open(hand, next.unwrap_or(told)),
        }
    }

    /// Keeps tokens of a window that is not open yet.
    fn prepare(&mut self, grant: &Grant, told: Lot) {
        let next = match &mut self.next {
            Some(next) if next.window > grant.window => return,
            Some(next) if next.window == grant.window => {
                next.narrow(&told);
                next
            }
            next => next.insert(told),
        };
        self.moved.granted += grant.granted.saturating_sub(next.granted);
        next.granted = next.granted.max(grant.granted);
    }

    /// Puts new tokens of the running window into the hand. Returns whether that changes anything for requests that
    /// wait.
    fn receive(&mut self, hand: &Hand, grant: &Grant, told: &Lot) -> bool {
        let is_async = self.is_async();
        let Some(lot) = &mut self.running else {
            return false;
        };
        lot.narrow(told);
        hand.set_end(lot.until_ms, lot.reset_ms);
        if let Some(sent) = self.sent.filter(|sent| sent.sent_ms == grant.sent_ms)
            && [0, grant.window].contains(&sent.window)
        {
            lot.told = lot.told.max(sent.used);
        }
        if is_async {
            self.balance(hand);
            return true;
        }
        let more = grant.granted.saturating_sub(lot.granted);
        lot.granted += more;
        self.moved.granted += more;
        hand.set_held(lot.held());
        hand.add(more);
        let retry_at_ms = grant.sent_ms.saturating_add(grant.retry_ms);
        let is_long = grant.retry_ms > PATIENCE_MS;
        hand.set_refused_until(if is_long { retry_at_ms } else { 0 });
        self.resume_ms = if is_long { 0 } else { retry_at_ms };
        more > 0 || grant.retry_ms > 0
    }

    /// Without leases, an edge gives itself what the others have not used.
    pub(super) fn balance(&mut self, hand: &Hand) {
        let Some(lot) = &mut self.running else {
            return;
        };
        let due = self.terms.limit.saturating_sub(lot.others).min(TOKENS_MAX);
        if due >= lot.granted {
            hand.add(due - lot.granted);
            lot.granted = due;
        } else {
            lot.granted -= hand.remove_some(lot.granted - due);
        }
        hand.set_held(lot.held());
        hand.set_refused_until(lot.until_ms);
    }
}
