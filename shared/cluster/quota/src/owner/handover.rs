//! Exact counts for the next owner, and counts that an operator sets to zero.
//!
//! A mark is higher than what was given, and edges drop the tokens they hold when the owner changes. An owner that closes a
//! shard in order avoids both losses: it lowers each mark to what is held, and passes on the accounts under the window's
//! number, so that edges carry on as if nothing had happened.

use super::account::Account;
use super::{Books, Mark};
use crate::{CounterId, EdgeId};

/// A window as its last owner left it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Handover {
    /// The number under which edges know the window.
    pub number: u64,
    /// Most tokens in the window, by the newest report.
    pub limit: u64,
    /// The accounts, by edge.
    pub accounts: Vec<AccountTotals>,
}

/// The running totals of one edge in one window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AccountTotals {
    /// The edge.
    pub edge: EdgeId,
    /// The edge's number for the account.
    pub number: u64,
    /// Tokens it was given.
    pub granted: u64,
    /// Tokens it used, as far as it has reported.
    pub used: u64,
    /// Tokens it gave back.
    pub returned: u64,
    /// Tokens it used without being given them.
    pub overdrawn: u64,
}

impl Books {
    /// Closes the shard. Returns the exact mark and the accounts of each window that has marks.
    #[must_use]
    pub fn hand_over(self, now_ms: u64) -> Vec<(Mark, Handover)> {
        let mut closed = Vec::new();
        for (counter, ledger) in &self.ledgers {
            for (mark, window) in ledger.exact_marks(*counter, now_ms) {
                let handover = Handover {
                    number: window.number,
                    limit: ledger.limit,
                    accounts: window.accounts.iter().map(Account::totals).collect(),
                };
                closed.push((mark, handover));
            }
        }
        closed
    }

    /// Continues a window with the accounts of its last owner. Call it right after [`Books::new`], and only in the tenure
    /// that directly follows the one that handed over: any other may have changed the accounts since.
    pub fn resume(&mut self, counter: CounterId, row: u64, handover: &Handover, now_ms: u64) {
        let Some(ledger) = self.ledgers.get_mut(&counter) else {
            return;
        };
        ledger.limit = handover.limit;
        // Edges ignore a window with a lower number than the one before it, so only the first can keep its old number.
        if let Some(window) = ledger.windows.front_mut().filter(|it| it.row == row) {
            let accounts = handover.accounts.iter();
            let accounts = accounts.map(|totals| Account::resumed(totals, now_ms));
            window.resume(handover.number, accounts.collect());
        }
    }

    /// Returns the marks that must be stored before [`Books::reset`].
    #[must_use]
    pub fn zero_marks(&self, counter: CounterId, now_ms: u64) -> Vec<Mark> {
        let ledger = self.ledgers.get(&counter).into_iter();
        let marks = ledger.flat_map(|ledger| ledger.exact_marks(counter, now_ms));
        marks.map(|(mark, _)| Mark { up_to: 0, ..mark }).collect()
    }

    /// Sets a counter to zero. Its windows keep their times and get new numbers, so that earlier reports count no more.
    pub fn reset(&mut self, counter: CounterId) {
        if let Some(ledger) = self.ledgers.get_mut(&counter) {
            for window in &mut ledger.windows {
                window.reset(self.office.number_window());
            }
        }
    }
}
