//! Messages between edges and owners.
//!
//! Each message carries the whole state of one account, never a delta. A lost one is replaced by
//! the next, and a duplicate or late one changes nothing.

use crate::allowance::AllowanceUsage;
use crate::time::CALENDAR_MS;
use crate::{CounterId, GroupId, TenantId};

/// An edge's report to the owner of a counter: its token usage and demand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Report {
    /// The counter.
    pub counter: CounterId,
    /// Tenant whose capacity the counter uses.
    pub tenant: TenantId,
    /// Group within the tenant.
    pub group: GroupId,
    /// Number of the edge's account for this counter. An edge that evicts a counter and uses it
    /// again starts from zero in a new account with a higher number.
    pub account: u64,
    /// The window that `used` and `returned` belong to; 0 if the edge knows none.
    pub window: u64,
    /// Send time in milliseconds on the edge's clock. The owner only echoes it.
    pub sent_ms: u64,
    /// Maximum tokens per window.
    pub limit: u64,
    /// Length of a window that opens now, in milliseconds. The edge handles calendars and time
    /// zones.
    pub length_ms: u64,
    /// Total tokens that the edge used in this window.
    pub used: u64,
    /// Total tokens that the edge returned in this window.
    pub returned: u64,
    /// Tokens that the edge needs for the requests now waiting.
    pub needed: u64,
    /// Tokens that the edge would like to hold, so that upcoming requests need not wait.
    pub wanted: u64,
    /// The tokens that the edge has used from its allowance. They are not part of `used`.
    pub allowance: AllowanceUsage,
    /// Whether no edge uses an allowance for this counter, so that the owner holds nothing back.
    pub is_exempt: bool,
}

impl Report {
    /// Returns whether the edge has neither demand nor usage.
    pub(crate) fn is_settled(&self) -> bool {
        self.needed == 0 && self.wanted == 0 && self.used == 0 && self.allowance.unacked() == 0
    }

    /// Returns whether this report may open a window: always if its length is fixed, otherwise only
    /// with requests.
    pub(crate) fn may_open(&self) -> bool {
        let used_without_window = self.window == 0 && self.used > 0 || self.allowance.unacked() > 0;
        self.length_ms < CALENDAR_MS || self.needed > 0 || used_without_window
    }

    /// Returns a grant that means that the owner cannot decide now.
    pub(crate) fn undecided(&self, retry_ms: u64) -> Grant {
        Grant {
            account: self.account,
            sent_ms: self.sent_ms,
            retry_ms,
            ..Grant::reset(self.counter)
        }
    }

    /// Returns a grant that means that the owner has no capacity for the counter.
    pub(crate) fn over_capacity(&self, retry_ms: u64) -> Grant {
        Grant {
            is_over_capacity: true,
            ..self.undecided(retry_ms)
        }
    }
}

/// An owner's grant of tokens to an edge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Grant {
    /// The counter.
    pub counter: CounterId,
    /// The edge's account, from its report; see [`Grant::reset`] for 0.
    pub account: u64,
    /// Window number, assigned by owners in increasing order. 0 means that the owner cannot decide
    /// now, because it is new and waits for the old owner's windows to expire, or has no capacity;
    /// the edge then decides locally for `retry_ms`.
    pub window: u64,
    /// `sent_ms` of the latest report that the owner had. All durations count from then or later.
    pub sent_ms: u64,
    /// Total tokens granted to the edge in this window.
    pub granted: u64,
    /// Time until the window opens; 0 if it is open.
    pub opens_ms: u64,
    /// Time until the window expires.
    pub remaining_ms: u64,
    /// Tokens of this window that other edges used or hold.
    pub others: u64,
    /// If not 0, no more tokens are available for this long.
    pub retry_ms: u64,
    /// With window 0, whether the cause is lack of capacity. The edge then enforces the limit
    /// locally.
    pub is_over_capacity: bool,
    /// The total of the account's allowance that is counted durably. It is part of `others`.
    pub allowance_acked: u64,
    /// If not 0, allowances are withdrawn for this long.
    pub withdrawn_ms: u64,
}

impl Grant {
    /// Returns the grant that notifies any edge that an operator has reset a counter. No account
    /// has the number 0.
    #[must_use]
    pub fn reset(counter: CounterId) -> Self {
        Self {
            counter,
            account: 0,
            window: 0,
            sent_ms: 0,
            granted: 0,
            opens_ms: 0,
            remaining_ms: 0,
            others: 0,
            retry_ms: 0,
            is_over_capacity: false,
            allowance_acked: 0,
            withdrawn_ms: 0,
        }
    }

    pub(crate) fn is_reset(&self) -> bool {
        self.account == 0
    }
}
