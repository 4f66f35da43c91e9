//! What one edge holds of one window.

use super::AccountTotals;
use crate::{EdgeId, Report};

/// Nobody gives back more, so that sums do not overflow.
const RETURNED_MAX: u64 = u64::MAX / 2;

/// Tokens of one window in the hands of one edge, in running totals.
#[derive(Clone, Copy, Debug)]
pub(super) struct Account {
    pub(super) edge: EdgeId,
    /// The edge's number for the account.
    pub(super) number: u64,
    /// When the newest report was sent, by the edge's clock.
    pub(super) sent_ms: u64,
    /// When it came, by the owner's.
    pub(super) heard_ms: u64,
    pub(super) granted: u64,
    pub(super) used: u64,
    pub(super) returned: u64,
    /// Tokens it used that it was not given: without an owner, or because the policy says so.
    overdrawn: u64,
    pub(super) needed: u64,
    pub(super) wanted: u64,
    /// Whether it gets more once a mark is written.
    pub(super) is_due: bool,
}

impl Account {
    pub(super) fn new(edge: EdgeId, number: u64) -> Self {
        Self {
            edge,
            number,
            sent_ms: 0,
            heard_ms: 0,
            granted: 0,
            used: 0,
            returned: 0,
            overdrawn: 0,
            needed: 0,
            wanted: 0,
            is_due: false,
        }
    }

    /// Continues an account of the previous owner.
    pub(super) fn resumed(totals: &AccountTotals, now_ms: u64) -> Self {
        Self {
            heard_ms: now_ms,
            granted: totals.granted,
            used: totals.used,
            returned: totals.returned,
            overdrawn: totals.overdrawn,
            ..Self::new(totals.edge, totals.number)
        }
    }

    pub(super) fn totals(&self) -> AccountTotals {
        AccountTotals {
            edge: self.edge,
            number: self.number,
            granted: self.granted,
            used: self.used,
            returned: self.returned,
            overdrawn: self.overdrawn,
        }
    }

    /// Tokens nobody else may have.
    pub(super) fn held(&self) -> u64 {
        self.granted.saturating_add(self.overdrawn) - self.returned
    }

    /// Tokens the edge has left, as far as the owner knows.
    pub(super) fn in_hand(&self) -> u64 {
        self.held().saturating_sub(self.used)
    }

    /// Takes over what the edge needs, and with `counts` also its totals, which never shrink. Who used and gave back more
    /// than was granted had the rest without asking: that frees nothing.
    pub(super) fn merge(&mut self, report: &Report, counts: bool, now_ms: u64) {
        (self.sent_ms, self.heard_ms) = (report.sent_ms, now_ms);
        self.needed = report.needed;
        self.wanted = report.wanted.max(report.needed);
        if counts {
            self.used = self.used.max(report.used);
            self.returned = self.returned.max(report.returned.min(RETURNED_MAX));
            let spent = self.used.saturating_add(self.returned);
            let beyond = spent.saturating_sub(self.granted);
            self.overdrawn = self.overdrawn.max(beyond);
        }
    }
}
