//! One counter on an edge: what its lock protects.

mod alone;
mod silence;

use super::debt::Debt;
use super::demand::Demand;
use super::hand::{Draw, Hand, TOKENS_MAX};
use super::lot::Lot;
use super::waiting::Waiting;
use super::{AGAIN_MS, ALONE_PAUSE_MS, Answer, Moved, Standing, Terms, Turn};
use crate::mode::Mode;
use crate::time::{RATE_MS, lead_ms};
use crate::{CounterId, Grant, GroupId, Report, TenantId};
use alone::Alone;

/// A limit that is reached for less than this is worth waiting for.
const PATIENCE_MS: u64 = 20;

/// Longest time between two looks at a counter: the limit may be raised long before a refusal ends.
const LOOK_MS_MAX: u64 = 10_000;

/// The account of one counter.
///
/// ```text
///            grant                     grant, ahead of time
///  (nothing) ─────► running ◄───────┐ ─────► next
///      ▲               │ its end    └──────────┘ opens
///      └───────────────┘
/// ```
#[derive(Debug)]
pub(super) struct Account {
    /// Distinguishes it from earlier accounts of the same counter.
    pub(super) number: u64,
    pub(super) terms: Terms,
    /// Who was charged for the room of the counter.
    pub(super) charged: TenantId,
    /// Whether the owner knows all, and nothing is in hand or missing.
    is_settled: bool,
    /// Tokens received and given back since somebody looked.
    pub(super) moved: Moved,
    /// Whether a report is due at once.
    pub(super) is_queued: bool,
    running: Option<Lot>,
    next: Option<Lot>,
    /// Number of the last window that ended.
    ended: u64,
    /// Tokens used in windows that ended.
    used_before: u64,
    demand: Demand,
    waiting: Waiting,
    debt: Debt,
    /// What the owner was told last.
    sent: Option<Report>,
    answered_ms: u64,
    /// When the newest question was sent to which the owner had nothing to give.
    refused_ms: Option<u64>,
    /// When it makes sense to ask again, if that is soon.
    resume_ms: u64,
    /// Until when the owner cannot decide.
    undecided_until_ms: u64,
    /// Whether that is for want of room.
    is_crowded: bool,
    /// Tokens of the last window, to go on with for a while without an owner.
    share: u64,
    alone: Option<Alone>,
}

/// What becomes of a counter after a look at it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Look {
    /// The next look is due at this instant.
    At(u64),
    /// The same, unless others need the room: the owner knows all that is known here.
    Idle(u64),
    /// Nothing depends on the counter any more.
    Forget,
}

impl Account {
    pub(super) fn new(number: u64, terms: Terms) -> Self {
        Self {
            number,
            terms,
            charged: terms.tenant,
            moved: Moved::default(),
            is_queued: false,
            is_settled: false,
            running: None,
            next: None,
            ended: 0,
            used_before: 0,
            demand: Demand::default(),
            waiting: Waiting::default(),
            debt: Debt::default(),
            sent: None,
            answered_ms: 0,
            refused_ms: None,
            resume_ms: 0,
            undecided_until_ms: 0,
            is_crowded: false,
            share: 0,
            alone: None,
        }
    }

    /// Begins from nothing, in the same room.
    pub(super) fn restart(&mut self, number: u64, terms: Terms) {
        *self = Self {
            charged: self.charged,
            ..Self::new(number, terms)
        };
    }

    /// Decides a request for which the tokens in hand were not enough, or not certainly good.
    pub(super) fn ask(
        &mut self,
        hand: &Hand,
        terms: &Terms,
        (weight, turn): (u64, Turn),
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

    fn is_async(&self) -> bool {
        matches!(self.terms.mode, Mode::Async { .. })
    }

    fn is_rate(&self) -> bool {
        self.terms.length_ms <= RATE_MS
    }

    /// Books what was used already, with tokens in hand or as a debt. Returns for how many milliseconds its user should
    /// pause, or nothing if the owner has no room for the counter.
    pub(super) fn charge(
        &mut self,
        hand: &Hand,
        terms: &Terms,
        (weight, is_lost): (u64, bool),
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
    pub(super) fn is_in_debt(&self) -> bool {
        self.debt.weight() > 0
    }

    /// Pays debts with the tokens in hand.
    fn pay(&mut self, hand: &Hand, now_ms: u64) {
        if self.running.is_some_and(|lot| now_ms < lot.until_ms) {
            self.debt.pay(hand);
        }
    }

    /// Whether a question now would bring nothing new: a moment must pass first, or an answer is on its way that
    /// brings enough.
    pub(super) fn is_resting(&self, hand: &Hand, now_ms: u64) -> bool {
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
    fn keep_limit(&mut self, hand: &Hand) {
        if !self.is_async() {
            let held = self.running.map_or(0, |lot| lot.held());
            self.give_back(hand, held.saturating_sub(self.terms.limit));
        }
    }

    /// Without leases, an edge opens windows itself.
    fn renew(&mut self, hand: &Hand, is_news: bool, now_ms: u64) {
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

    /// Takes what the owner gave. Returns whether requests that wait should ask again.
    pub(super) fn granted(&mut self, hand: &Hand, grant: &Grant, now_ms: u64) -> bool {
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
    fn balance(&mut self, hand: &Hand) {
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

    /// Follows the clock into the window that is open now.
    fn follow(&mut self, hand: &Hand, now_ms: u64) {
        while let Some(next) = self.next.take_if(|next| next.from_ms <= now_ms) {
            self.open(hand, next);
        }
        if self.running.is_some_and(|lot| lot.latest_ms <= now_ms) {
            self.close(hand);
        }
    }

    fn open(&mut self, hand: &Hand, lot: Lot) {
        self.close(hand);
        hand.set_held(lot.held());
        hand.set_end(lot.until_ms, lot.reset_ms);
        hand.add(lot.left());
        self.running = Some(lot);
        self.keep_limit(hand);
    }

    fn close(&mut self, hand: &Hand) {
        let left = hand.close();
        if let Some(lot) = self.running.take() {
            self.used_before = self.used_before.saturating_add(lot.used(left));
            self.ended = self.ended.max(lot.window);
            if self.alone.is_none() {
                self.share = lot.granted - lot.returned;
            }
        }
    }

    /// Says what the owner should know, if anything. With `look`, a regular one, also gives back what is not needed.
    pub(super) fn report(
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

    fn give_back(&mut self, hand: &Hand, most: u64) {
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
    pub(super) fn look_again(&self, hand: &Hand, now_ms: u64) -> Look {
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
