//! One window of a counter: how long, and who holds its tokens.

use super::account::Account;
use super::bounds::GroupKey;
use super::{Effect, Mark};
use crate::time::SILENT_MS;
use crate::{CounterId, EdgeId, Grant, Report};

/// How long a mark may take to be written before it is asked for again.
const RESERVE_AGAIN_MS: u64 = 1000;

/// For how many seconds of its traffic a counter has a mark ahead: so much a change of owner may cost.
const AHEAD_S: u64 = 30;

/// Time between two searches for accounts that nobody uses.
const FOLD_EVERY_MS: u64 = SILENT_MS / 10;

/// How soon an edge may ask again if others hold tokens that they may give back.
const RECHECK_MS: u64 = 100;

/// A window and its tokens. Always: the sum of what the accounts hold, and what is gone, is at most the limit, unless
/// edges used more than they were given or the limit fell.
#[derive(Debug)]
pub(super) struct Window {
    /// The number under which edges know it: new with each owner, so that accounts with different owners never mix.
    pub(super) number: u64,
    /// The number in the replicated state, which all its owners use.
    pub(super) row: u64,
    pub(super) opens_ms: u64,
    /// Until when its tokens are good.
    pub(super) ends_ms: u64,
    /// When the next window may open: later than `ends_ms` only if the end is not known exactly.
    pub(super) over_ms: u64,
    /// Tokens that are spent and in no account: given by an earlier owner, or held by an edge that forgot them.
    pub(super) gone: u64,
    /// Tokens that may be held without asking the replicated state.
    reserved: u64,
    /// The mark that is being written, and since when.
    asked: Option<(u64, u64)>,
    pub(super) accounts: Vec<Account>,
    fold_at_ms: u64,
    /// What the accounts hold and what is gone.
    pub(super) held: u64,
    /// What the accounts have left.
    idle: u64,
}

/// What a window must know of its counter to deal out tokens.
#[derive(Clone, Copy, Debug)]
pub(super) struct Deal {
    pub(super) counter: CounterId,
    pub(super) user: GroupKey,
    pub(super) limit: u64,
    /// Edges that had an account in the window before.
    pub(super) edges: usize,
    pub(super) now_ms: u64,
}

impl Window {
    pub(super) fn new(number: u64, opens_ms: u64, length_ms: u64, reserved: u64) -> Self {
        let ends_ms = opens_ms.saturating_add(length_ms);
        Self {
            number,
            row: number,
            opens_ms,
            ends_ms,
            over_ms: ends_ms,
            gone: 0,
            reserved,
            asked: None,
            accounts: Vec::with_capacity(1),
            fold_at_ms: opens_ms.saturating_add(SILENT_MS),
            held: 0,
            idle: 0,
        }
    }

    /// Goes on with the window of an earlier owner: what it may have given is gone.
    pub(super) fn inherit(number: u64, mark: &Mark, margin_ms: u64, now_ms: u64) -> Self {
        let opens_ms = match mark.opens_ms {
            0 => now_ms,
            opens_ms => now_ms.saturating_add(opens_ms).saturating_add(margin_ms),
        };
        let ends_ms = now_ms.saturating_add(mark.remaining_ms);
        Self {
            row: mark.window,
            ends_ms: ends_ms.saturating_sub(margin_ms),
            over_ms: ends_ms.saturating_add(margin_ms),
            gone: mark.up_to,
            held: mark.up_to,
            ..Self::new(number, opens_ms, 0, mark.up_to)
        }
    }

    /// Takes over the number and the accounts of an inherited window: what they hold is no longer gone.
    pub(super) fn resume(&mut self, number: u64, accounts: Vec<Account>) {
        let sum = |of: fn(&Account) -> u64| accounts.iter().map(of).fold(0, u64::saturating_add);
        let held = sum(Account::held);
        self.gone = self.gone.saturating_sub(held);
        self.held = self.gone.saturating_add(held);
        self.idle = sum(Account::in_hand);
        (self.number, self.accounts) = (number, accounts);
    }

    /// Forgets all that was given, and goes on under a new number.
    pub(super) fn reset(&mut self, number: u64) {
        let reserved = if self.has_marks() { 0 } else { u64::MAX };
        *self = Self {
            row: self.row,
            ends_ms: self.ends_ms,
            over_ms: self.over_ms,
            ..Self::new(number, self.opens_ms, 0, reserved)
        };
    }

    /// Whether tokens are given only below a mark in the replicated state.
    pub(super) fn has_marks(&self) -> bool {
        self.reserved != u64::MAX
    }

    /// Changes one account and keeps the sums.
    fn amend(&mut self, index: usize, change: impl FnOnce(&mut Account)) {
        let account = &mut self.accounts[index];
        let (held, idle) = (account.held(), account.in_hand());
        change(account);
        self.held = self
            .held
            .saturating_sub(held)
            .saturating_add(account.held());
        self.idle = self
            .idle
            .saturating_sub(idle)
            .saturating_add(account.in_hand());
    }

    /// Closes the accounts of edges that have ended or are lost: a month sees many lives of one edge. What they held is spent.
    /// One that comes back begins a new account.
    fn fold(&mut self, now_ms: u64) {
        if now_ms < self.fold_at_ms {
            return;
        }
        self.fold_at_ms = now_ms.saturating_add(FOLD_EVERY_MS);
        let (gone, idle) = (&mut self.gone, &mut self.idle);
        self.accounts.retain(|account| {
            let is_heard = now_ms < account.heard_ms.saturating_add(SILENT_MS);
            if !is_heard {
                *gone = gone.saturating_add(account.held());
                *idle = idle.saturating_sub(account.in_hand());
            }
            is_heard
        });
    }

    /// Finds the account of a report, or opens it. `None` if a newer report was here already.
    pub(super) fn merge(
        &mut self,
        edge: EdgeId,
        report: &Report,
        counts: bool,
        now_ms: u64,
    ) -> Option<usize> {
        self.fold(now_ms);
        let found = self.accounts.binary_search_by_key(&edge, |it| it.edge);
        let index = match found {
            Ok(index) => index,
            Err(index) => {
                self.accounts
                    .insert(index, Account::new(edge, report.account));
                index
            }
        };
        let account = self.accounts[index];
        if (report.account, report.sent_ms) < (account.number, account.sent_ms) {
            return None;
        }
        if account.number < report.account {
            // The edge forgot what it held: nobody can use or return that.
            self.amend(index, |it| *it = Account::new(edge, report.account));
            self.gone = self.gone.saturating_add(account.held());
            self.held = self.held.saturating_add(account.held());
        }
        self.amend(index, |it| it.merge(report, counts, now_ms));
        Some(index)
    }

    /// Gives an account what it may have, and says so.
    pub(super) fn serve(&mut self, index: usize, deal: &Deal, effects: &mut Vec<Effect>) {
        let is_open = deal.now_ms < self.ends_ms;
        if is_open && let Some(up_to) = self.give(index, deal) {
            effects.push(Effect::Reserve(self.mark(deal, up_to)));
        }
        let account = &self.accounts[index];
        if !is_open && self.held < deal.limit {
            // Nobody can tell whether there are tokens of this window or of the next: that is no reason to refuse.
            let undecided = Grant {
                window: 0,
                granted: 0,
                retry_ms: self.over_ms.saturating_sub(deal.now_ms),
                ..self.grant(account, deal)
            };
            effects.push(Effect::Grant(account.edge, undecided));
            return;
        }
        let has_opened = self.opens_ms <= deal.now_ms;
        let waits_for_mark = account.is_due && account.needed > 0;
        if account.in_hand() > 0 || has_opened && !waits_for_mark {
            effects.push(Effect::Grant(account.edge, self.grant(account, deal)));
        }
    }

    /// Gives an account what requests wait for, as far as there is any, and of the rest what the edge wants, at most
    /// half of an equal share: those who come later find something too.
    ///
    /// Returns the mark that must be written if the one there is too low.
    fn give(&mut self, index: usize, deal: &Deal) -> Option<u64> {
        let account = self.accounts[index];
        let edges = deal.edges.max(self.accounts.len()) as u64;
        let free = deal.limit.saturating_sub(self.held);
        let must = account.needed.saturating_sub(account.in_hand()).min(free);
        let more = account.wanted.saturating_sub(account.in_hand() + must);
        let due = must + more.min((free - must) / (2 * edges));

        let reserved = self.reserved.saturating_sub(self.held).min(due);
        self.amend(index, |it| {
            it.granted += reserved;
            it.is_due = reserved < due;
        });
        let is_low = reserved < due || self.held > self.reserved;
        is_low.then(|| self.ask(deal, due - reserved)).flatten()
    }

    fn grant(&self, account: &Account, deal: &Deal) -> Grant {
        Grant {
            counter: deal.counter,
            account: account.number,
            window: self.number,
            sent_ms: account.sent_ms,
            granted: account.granted,
            opens_ms: self.opens_ms.saturating_sub(deal.now_ms),
            remaining_ms: self.ends_ms.saturating_sub(deal.now_ms),
            others: self.held.saturating_sub(account.held()),
            retry_ms: self.retry_ms(account, deal),
            is_crowded: false,
        }
    }

    /// Asks for a mark that leaves room for more than what is due, unless one is on its way.
    fn ask(&mut self, deal: &Deal, due: u64) -> Option<u64> {
        let Deal { limit, now_ms, .. } = *deal;
        let least = self.held.saturating_add(due);
        let ahead = self.ahead(now_ms).min(limit / 8);
        let up_to = least.saturating_add(ahead).min(limit.max(least));
        if let Some((asked, since_ms)) = self.asked
            && asked >= least
            && now_ms < since_ms.saturating_add(RESERVE_AGAIN_MS)
        {
            return None;
        }
        self.asked = Some((up_to, now_ms));
        Some(up_to)
    }

    /// The tokens that the next [`AHEAD_S`] may take: as many as edges want now, or as they took so far, if that is more.
    fn ahead(&self, now_ms: u64) -> u64 {
        let wanted = self.accounts.iter().map(|account| account.wanted);
        let wanted = wanted.fold(0, u64::saturating_add).saturating_mul(AHEAD_S);
        let open_ms = now_ms.saturating_sub(self.opens_ms).max(1000);
        let taken = u128::from(self.held.saturating_sub(self.gone));
        let average = taken * u128::from(AHEAD_S * 1000) / u128::from(open_ms);
        wanted.max(u64::try_from(average).unwrap_or(u64::MAX))
    }

    /// A mark was written: who waited for it is served.
    pub(super) fn reserved(&mut self, up_to: u64, deal: &Deal, effects: &mut Vec<Effect>) {
        self.reserved = self.reserved.max(up_to);
        self.asked = self.asked.filter(|(asked, _)| *asked > up_to);
        for index in 0..self.accounts.len() {
            if self.accounts[index].is_due {
                self.serve(index, deal, effects);
            }
        }
    }

    pub(super) fn mark(&self, deal: &Deal, up_to: u64) -> Mark {
        let GroupKey { tenant, group } = deal.user;
        Mark {
            counter: deal.counter,
            tenant,
            group,
            window: self.row,
            up_to,
            opens_ms: self.opens_ms.saturating_sub(deal.now_ms),
            remaining_ms: self.ends_ms.saturating_sub(deal.now_ms),
        }
    }

    /// How long an edge need not ask again: until the end if all is used, a moment if others may give some back.
    fn retry_ms(&self, account: &Account, deal: &Deal) -> u64 {
        if self.held < deal.limit || account.in_hand() >= account.needed.max(1) {
            return 0;
        }
        let rest_ms = self.over_ms.saturating_sub(deal.now_ms);
        match self.idle.saturating_sub(account.in_hand()) {
            0 => rest_ms,
            _ => rest_ms.min(RECHECK_MS),
        }
    }
}
