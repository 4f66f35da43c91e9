//! The counters of one edge: acquiring tokens, reports and grants.

use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use super::account::{Account, Look};
use super::acquire::{Answer, Take, Terms, Turn};
use super::agenda::Agenda;
use super::hand::{Draw, Hand};
use super::limits::Bounds;
use super::table::Table;
use crate::{CounterId, Grant, Report};

/// How long a request waits at most before it asks again: the question or its answer may be lost.
pub(super) const AGAIN_MS: u64 = 100;

/// Tokens that went from owners to the edge and back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Moved {
    /// Received, those for windows to come included.
    pub granted: u64,
    /// Given back because they were not needed.
    pub returned: u64,
}

/// The tokens of one edge, shared by its workers.
///
/// All times are milliseconds of one monotonic clock with any origin.
#[derive(Debug)]
pub struct Tokens {
    table: Table,
    agenda: Mutex<Agenda>,
    accounts: AtomicU64,
    granted: AtomicU64,
    returned: AtomicU64,
    bounds: Bounds,
}

impl Tokens {
    /// Begins without any tokens.
    #[must_use]
    pub fn new(bounds: Bounds) -> Self {
        Self {
            table: Table::new(bounds.counters_max),
            agenda: Mutex::default(),
            accounts: AtomicU64::new(1),
            granted: AtomicU64::new(0),
            returned: AtomicU64::new(0),
            bounds,
        }
    }

    /// Takes `weight` tokens of a counter, if enough are in hand.
    ///
    /// `limit` is the request's own; if it differs from the one before, the answer is [`Take::Ask`].
    #[inline]
    pub fn take(&self, counter: CounterId, limit: u64, weight: u64, now_ms: u64) -> Take {
        let Some(place) = self.table.find(counter) else {
            return Take::Ask;
        };
        match place.hand.draw(counter, limit, weight, now_ms) {
            Draw::Taken { standing, is_low } => {
                if is_low {
                    self.agenda.lock().hurry(counter);
                }
                Take::Yes(standing)
            }
            Draw::Refused(standing) => Take::No(standing),
            Draw::Unclear => Take::Ask,
        }
    }

    /// Decides a request for which [`Tokens::take`] could not, or says how long it should wait.
    pub fn ask(
        &self,
        counter: CounterId,
        terms: &Terms,
        weight: u64,
        turn: Turn,
        now_ms: u64,
    ) -> Answer {
        let answer = self.with_account(counter, terms, now_ms, |hand, account| {
            let answer = account.ask(hand, terms, weight, turn, now_ms);
            if matches!(answer, Answer::Wait { .. }) {
                self.hurry(counter, hand, account, now_ms);
            }
            answer
        });
        answer.unwrap_or(Answer::Crowded)
    }

    /// Books `weight` that was used already: with tokens in hand, or as a debt that the next tokens pay. `is_lost` says
    /// that there is no connection to the owner. Never waits.
    ///
    /// Returns for how many milliseconds whoever used it should pause. While an owner answers, as much is charged in the
    /// long run as the limit allows, and a debt for each edge: what arrives before the answer and between pauses. Returns
    /// nothing, and books nothing, if there is no room for the counter: see [`Answer::Crowded`].
    pub fn charge(
        &self,
        counter: CounterId,
        terms: &Terms,
        weight: u64,
        is_lost: bool,
        now_ms: u64,
    ) -> Option<u64> {
        let pause_ms = self.with_account(counter, terms, now_ms, |hand, account| {
            let pause_ms = account.charge(hand, terms, weight, is_lost, now_ms);
            if account.is_in_debt() && now_ms >= hand.refused_until_ms() {
                self.hurry(counter, hand, account, now_ms);
            }
            pause_ms
        });
        pause_ms.flatten()
    }

    /// Puts a counter on the agenda for a question to its owner, unless that is there or would bring nothing new.
    fn hurry(&self, counter: CounterId, hand: &Hand, account: &mut Account, now_ms: u64) {
        if !account.is_queued && !account.is_resting(hand, now_ms) {
            account.is_queued = true;
            self.agenda.lock().hurry(counter);
        }
    }

    /// Lets `decide` work on the account of a counter, which is opened if there is none. `None` if there is no room.
    fn with_account<T>(
        &self,
        counter: CounterId,
        terms: &Terms,
        now_ms: u64,
        decide: impl FnOnce(&Hand, &mut Account) -> T,
    ) -> Option<T> {
        loop {
            let Some(place) = self.table.find(counter) else {
                if self.add(counter, terms, now_ms) {
                    continue;
                }
                return None;
            };
            let Some(mut account) = place.lock(counter) else {
                continue;
            };
            let account = account.as_deref_mut()?;
            if account.terms.mode != terms.mode {
                // Tokens mean something else now: a new account begins.
                self.restart(place.hand, account, *terms);
            }
            return Some(decide(place.hand, account));
        }
    }

    /// Drops all that is known of a counter, and begins a new account.
    fn restart(&self, hand: &Hand, account: &mut Account, terms: Terms) {
        hand.close();
        account.restart(self.accounts.fetch_add(1, Ordering::Relaxed), terms);
        hand.set_limit(terms.limit);
    }

    /// Returns what the owners should know now: where requests wait, where tokens run low, and what a regular look
    /// at each counter finds. Gives back tokens that are not needed.
    pub fn reports(&self, now_ms: u64) -> Vec<Report> {
        let (hurried, due) = self.agenda.lock().take_due(now_ms);
        let hurried = hurried.into_iter().map(|counter| (counter, false));
        let due = due.into_iter().map(|counter| (counter, true));
        let reports = hurried
            .chain(due)
            .filter_map(|(counter, is_look)| self.look(counter, is_look, now_ms));
        reports.collect()
    }

    /// Returns when the next report is due; 0 for at once, `None` while there are no counters.
    #[must_use]
    pub fn due_ms(&self) -> Option<u64> {
        self.agenda.lock().due_ms()
    }

    /// Takes an owner's answer. Returns whether requests that wait for the counter should ask again.
    pub fn granted(&self, grant: &Grant, now_ms: u64) -> bool {
        let place = self.table.find(grant.counter);
        place.is_some_and(|place| {
            let mut account = place.lock(grant.counter);
            let account = account.as_mut().and_then(|account| account.as_deref_mut());
            account.is_some_and(|account| {
                if grant.is_reset() {
                    self.restart(place.hand, account, account.terms);
                    return true;
                }
                let is_news = account.granted(place.hand, grant, now_ms);
                self.count(account);
                is_news
            })
        })
    }

    /// Returns the tokens of all counters that moved since the beginning.
    #[must_use]
    pub fn moved(&self) -> Moved {
        Moved {
            granted: self.granted.load(Ordering::Relaxed),
            returned: self.returned.load(Ordering::Relaxed),
        }
    }

    fn count(&self, account: &mut Account) {
        let Moved { granted, returned } = std::mem::take(&mut account.moved);
        self.granted.fetch_add(granted, Ordering::Relaxed);
        self.returned.fetch_add(returned, Ordering::Relaxed);
    }

    /// Returns the number of counters.
    #[must_use]
    pub fn counters(&self) -> usize {
        self.agenda.lock().counters()
    }

    /// Adds a counter unless it is there. Returns whether it is.
    fn add(&self, counter: CounterId, terms: &Terms, now_ms: u64) -> bool {
        // One at a time, so that each counter has one place in the agenda.
        let mut agenda = self.agenda.lock();
        if self.table.find(counter).is_some() {
            return true;
        }
        if !agenda.has_room(terms.tenant, self.bounds) {
            return false;
        }
        let number = self.accounts.fetch_add(1, Ordering::Relaxed);
        let is_added = self.table.add(counter, Account::new(number, *terms));
        if is_added {
            agenda.add(counter, terms.tenant, now_ms + terms.look_ms());
        }
        is_added
    }

    fn look(&self, counter: CounterId, is_look: bool, now_ms: u64) -> Option<Report> {
        let place = self.table.find(counter)?;
        let mut guard = place.lock(counter)?;
        let account = guard.as_deref_mut()?;
        account.is_queued = false;
        let mut report = account.report(counter, place.hand, is_look, now_ms);
        if report.is_some() && account.is_unanswered(now_ms) {
            let number = self.accounts.fetch_add(1, Ordering::Relaxed);
            account.begin_again(place.hand, number);
            report = account.report(counter, place.hand, false, now_ms);
        }
        self.count(account);
        if is_look {
            let look = account.look_again(place.hand, now_ms);
            let mut agenda = self.agenda.lock();
            match look {
                Look::At(at_ms) => agenda.look_at(counter, at_ms),
                Look::Idle(at_ms) if !agenda.is_crowded(account.charged, self.bounds) => {
                    agenda.look_at(counter, at_ms);
                }
                Look::Idle(_) | Look::Forget => {
                    // First: whoever adds a counter holds the agenda and waits for free places.
                    agenda.remove(account.charged);
                    drop(agenda);
                    place.hand.end();
                    *guard = None;
                }
            }
        }
        report
    }
}
