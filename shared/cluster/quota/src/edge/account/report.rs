//! Reports demand to the owner and returns unused tokens.

use super::state::{Account, LOOK_MS_MAX};
use crate::edge::hand::Hand;
use crate::mode::Mode;
use crate::time::lead_ms;
use crate::{CounterId, GroupId, Report};

/// What becomes of a counter after a look at it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::edge) enum Look {
    /// The next look is due at this instant.
    At(u64),
    /// The same, unless others need the room: the owner knows all that is known here.
    Idle(u64),
    /// Nothing depends on the counter any more.
    Forget,
}

impl Account {
    /// Says what the owner should know, if anything. With `look`, a regular one, also gives back what is not needed.
    pub(in crate::edge) fn report(
        &mut self,
        counter: CounterId,
        hand: &Hand,
        is_look: bool,
        now_ms: u64,
    ) -> Option<Report> {
        self.follow(hand, now_ms);
        if self.is_in_debt() {
            self.renew(hand, false, now_ms);
            self.pay(hand, now_ms);
        }
        let left = hand.tokens();
        let used = self.running.map_or(0, |lot| lot.used(left));
        let used_ever = self.used_before.saturating_add(used);
        if is_look {
            self.demand.look(used_ever);
        }
        let waiting = self.waiting.count(now_ms);
        let waiting = waiting.saturating_add(self.debt.weight());
        let expected = match self.terms.mode {
            Mode::Lease => self.demand.expected(used_ever, waiting),
            Mode::Local | Mode::Exact | Mode::Async { .. } => 0,
        };
        hand.set_low(expected.div_ceil(2));
        let wanted = waiting.saturating_add(expected);
        let left = hand.tokens();
        if is_look && left / 2 >= wanted && !self.is_async() {
            self.give_back(hand, left - wanted);
        }
        let report = Report {
            counter,
            tenant: self.terms.tenant,
            // An edge knows no tenants above its own.
            group: GroupId(self.terms.tenant.0),
            account: self.number,
            window: self.running.map_or(0, |lot| lot.window),
            sent_ms: now_ms,
            limit: self.terms.limit,
            length_ms: self.terms.length_ms,
            used,
            returned: self.running.map_or(0, |lot| lot.returned),
            needed: waiting,
            wanted,
        };
        let is_news = self.sent.is_none_or(|sent| {
            let sent_ms = report.sent_ms;
            sent.sent_ms > self.answered_ms || Report { sent_ms, ..sent } != report
        });
        let is_empty = self.is_async() || hand.tokens() == 0 && self.next.is_none();
        self.is_settled = wanted == 0 && is_empty && !is_news;
        if wanted == 0 && !is_news || self.sent == Some(report) {
            return None;
        }
        self.sent = Some(report);
        Some(report)
    }

    pub(super) fn give_back(&mut self, hand: &Hand, most: u64) {
        if let Some(lot) = &mut self.running
            && most > 0
        {
            let returned = hand.remove_some(most);
            lot.returned += returned;
            self.moved.returned += returned;
            hand.set_held(lot.held());
        }
    }

    /// Says when to look again, after a report.
    pub(in crate::edge) fn look_again(&self, hand: &Hand, now_ms: u64) -> Look {
        let Some(lot) = &self.running else {
            let is_needed = self.waiting.weight() > 0 || self.is_in_debt() || self.next.is_some();
            return match is_needed {
                true => Look::At(now_ms + self.terms.look_ms()),
                false => Look::Forget,
            };
        };
        let at_ms = now_ms + self.terms.look_ms();
        if self.is_settled {
            let refused_until_ms = hand.refused_until_ms();
            return if self.is_async() {
                // What others used is known here, so that nobody has to wait for that.
                Look::Idle(at_ms)
            } else if now_ms < refused_until_ms {
                // Refusing without a question needs the counter.
                Look::Idle(refused_until_ms.min(now_ms + LOOK_MS_MAX))
            } else {
                Look::Forget
            };
        }
        // In time for tokens of the next window.
        let lead_ms = lead_ms(self.terms.length_ms);
        let ahead_ms = lot.until_ms.saturating_sub(lead_ms * 3 / 4);
        Look::At(match now_ms < ahead_ms {
            true => at_ms.min(ahead_ms),
            false => at_ms,
        })
    }
}
