//! Decides requests for tokens and charges.

use super::state::Account;
use crate::edge::hand::{Draw, Hand};
use crate::edge::lot::Lot;
use crate::edge::tokens::AGAIN_MS;
use crate::edge::{ALONE_PAUSE_MS, Answer, Standing, Terms, Turn};
use crate::mode::Mode;
use crate::time::RATE_MS;

impl Account {
    /// Decides a request for which the tokens in hand were not enough, or not certainly good.
    pub(in crate::edge) fn ask(
        &mut self,
        hand: &Hand,
        terms: &Terms,
        weight: u64,
        turn: Turn,
        now_ms: u64,
    ) -> Answer {
        if !matches!(turn, Turn::First | Turn::Only) {
            self.waiting.leave(weight);
        }
        self.follow(hand, now_ms);
        self.agree(hand, terms, now_ms);
        if let Some(answer) = self.decide(hand, weight, now_ms) {
            return answer;
        }
        match weight {
            0 => return Answer::Yes(self.standing(hand, 0, now_ms)),
            _ if weight > terms.limit => return Answer::No(self.standing(hand, 0, now_ms)),
            _ => {}
        }
        if self.is_refused(turn) {
            return Answer::No(self.standing(hand, terms.limit, now_ms));
        }
        if self.is_crowded_out(now_ms) {
            return Answer::Crowded;
        }
        let can_wait = matches!(turn, Turn::First | Turn::Again { .. });
        if !can_wait || now_ms < self.undecided_until_ms {
            return self.decide_alone(hand, weight, now_ms);
        }
        self.waiting.join(weight, now_ms);
        let mut until_ms = now_ms + AGAIN_MS;
        if let Some(next) = &self.next {
            until_ms = until_ms.min(next.from_ms);
        }
        if now_ms < self.resume_ms {
            until_ms = until_ms.min(self.resume_ms);
        }
        Answer::Wait { until_ms }
    }

    /// Whether the owner has heard of a request that waits, and has nothing for it. As long as it can wait, others may give
    /// something back; but of a rate, the window would be over before an edge far away has it.
    fn is_refused(&self, turn: Turn) -> bool {
        let since_ms = match turn {
            Turn::Again { since_ms } if self.is_rate() && self.resume_ms == 0 => since_ms,
            Turn::Last { since_ms } => since_ms,
            Turn::First | Turn::Again { .. } | Turn::Lost | Turn::Only => return false,
        };
        self.refused_ms.is_some_and(|sent_ms| sent_ms >= since_ms)
    }

    /// Whether the owner has no room for the counter.
    fn is_crowded_out(&self, now_ms: u64) -> bool {
        self.is_crowded && now_ms < self.undecided_until_ms
    }

    /// Where the counter stands; as if a window opened now, with `count` used, if none is open.
    fn standing(&self, hand: &Hand, count: u64, now_ms: u64) -> Standing {
        match self.running {
            Some(_) => hand.standing(hand.tokens()),
            None => Standing {
                count,
                reset_ms: now_ms.saturating_add(self.terms.length_ms),
            },
        }
    }

    pub(super) fn is_async(&self) -> bool {
        matches!(self.terms.mode, Mode::Async { .. })
    }

    pub(super) fn is_rate(&self) -> bool {
        self.terms.length_ms <= RATE_MS
    }

    /// Books what was used already, with tokens in hand or as a debt. Returns for how many milliseconds its user should
    /// pause, or nothing if the owner has no room for the counter.
    pub(in crate::edge) fn charge(
        &mut self,
        hand: &Hand,
        terms: &Terms,
        weight: u64,
        is_lost: bool,
        now_ms: u64,
    ) -> Option<u64> {
        self.follow(hand, now_ms);
        self.agree(hand, terms, now_ms);
        self.debt.add(weight, terms);
        self.pay(hand, now_ms);
        if self.debt.weight() == 0 {
            return Some(0);
        }
        let length_ms = self.debt.length_ms(terms);
        let refused_until_ms = hand.refused_until_ms().max(self.resume_ms);
        if now_ms < refused_until_ms {
            return Some(length_ms.max(refused_until_ms - now_ms));
        }
        if self.is_crowded_out(now_ms) {
            self.debt.forgive();
            return None;
        }
        if !is_lost && now_ms >= self.undecided_until_ms && !self.debt.is_unheard(now_ms) {
            self.debt.ask(now_ms);
            // The owner may have enough, but not more than there is in a window.
            return Some(match self.debt.weight() <= terms.limit {
                true => 0,
                false => length_ms,
            });
        }
        Some(match self.decide_alone(hand, self.debt.weight(), now_ms) {
            Answer::Alone { is_allowed: true } => {
                self.debt.forgive();
                0
            }
            _ => length_ms.max(ALONE_PAUSE_MS),
        })
    }

    /// Whether there is something to ask the owner for a debt.
    pub(in crate::edge) fn is_in_debt(&self) -> bool {
        self.debt.weight() > 0
    }

    /// Pays debts with the tokens in hand.
    pub(super) fn pay(&mut self, hand: &Hand, now_ms: u64) {
        if self.running.is_some_and(|lot| now_ms < lot.until_ms) {
            self.debt.pay(hand);
        }
    }

    /// Whether a question now would bring nothing new: a moment must pass first, or an answer is on its way that
    /// brings enough.
    pub(in crate::edge) fn is_resting(&self, hand: &Hand, now_ms: u64) -> bool {
        let is_told = self.sent.is_some_and(|sent| {
            let used = self.running.map_or(0, |lot| lot.used(hand.tokens()));
            let window = self.running.map_or(0, |lot| lot.window);
            let waiting = self.waiting.weight().saturating_add(self.debt.weight());
            let due = used.saturating_add(waiting);
            sent.window == window
                && sent.sent_ms > self.answered_ms
                && now_ms < sent.sent_ms + AGAIN_MS
                && due <= sent.used.saturating_add(sent.needed)
        });
        now_ms < self.resume_ms || is_told
    }

    /// Takes over the terms of the newest request.
    fn agree(&mut self, hand: &Hand, terms: &Terms, now_ms: u64) {
        if self.terms.limit != terms.limit {
            hand.set_limit(terms.limit);
            hand.set_refused_until(0);
            self.refused_ms = None;
        }
        let is_news = self.terms != *terms;
        self.terms = *terms;
        self.renew(hand, is_news, now_ms);
        if is_news {
            self.keep_limit(hand);
        }
    }

    /// Gives back what was given beyond the limit, because it was higher then.
    pub(super) fn keep_limit(&mut self, hand: &Hand) {
        if !self.is_async() {
            let held = self.running.map_or(0, |lot| lot.held());
            self.give_back(hand, held.saturating_sub(self.terms.limit));
        }
    }

    /// Without leases, an edge opens windows itself.
    pub(super) fn renew(&mut self, hand: &Hand, is_news: bool, now_ms: u64) {
        if !self.is_async() {
            return;
        }
        let is_over = self.running.is_none_or(|lot| lot.until_ms <= now_ms);
        if is_over {
            self.open(hand, Lot::own(now_ms, self.terms.length_ms));
        }
        if is_over || is_news {
            self.balance(hand);
        }
    }

    fn decide(&mut self, hand: &Hand, weight: u64, now_ms: u64) -> Option<Answer> {
        match hand.draw_own(self.terms.limit, weight, now_ms) {
            Draw::Taken { standing, .. } => return Some(Answer::Yes(standing)),
            Draw::Refused(standing) => return Some(Answer::No(standing)),
            Draw::Unclear => {}
        }
        // Between two windows a request takes tokens of both: it lies in one of them.
        let (running, next) = (self.running.as_ref()?, self.next.as_mut()?);
        let is_between = running.until_ms <= now_ms && now_ms < next.until_ms;
        if !is_between || next.left() < weight {
            return None;
        }
        let left = hand.remove(weight)?;
        next.drawn += weight;
        Some(Answer::Yes(hand.standing(left)))
    }
}
