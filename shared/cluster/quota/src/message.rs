//! What edges and owners say to each other.
//!
//! Each message holds the whole state of one account, never a change: a lost one is replaced by the next, one
//! that comes twice or late changes nothing.

use crate::time::CALENDAR_MS;
use crate::{CounterId, GroupId, TenantId};

/// An edge tells the owner of a counter what it did with its tokens and what it needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Report {
    /// The counter.
    pub counter: CounterId,
    /// Who shares the bound on the number of counters with it.
    pub tenant: TenantId,
    /// The part of the tenant that uses it.
    pub group: GroupId,
    /// Which of the edge's accounts for this counter this is: an edge that forgot a counter and meets it again
    /// begins to count from zero in a new account with a higher number.
    pub account: u64,
    /// The window `used` and `returned` belong to; 0 if the edge knows none.
    pub window: u64,
    /// When the edge sent this, in milliseconds of its own clock. The owner only sends it back.
    pub sent_ms: u64,
    /// Most tokens in a window.
    pub limit: u64,
    /// How long a window is that opens now, in milliseconds. Calendar and time zone are the edge's affair.
    pub length_ms: u64,
    /// Tokens the edge used in this window, all together.
    pub used: u64,
    /// Tokens the edge gave back in this window, all together.
    pub returned: u64,
    /// Tokens the edge must have in hand for the requests that wait right now.
    pub needed: u64,
    /// Tokens the edge would like to have in hand, so that the next requests need not wait.
    pub wanted: u64,
}

impl Report {
    /// Whether the edge neither needs anything nor has used anything.
    pub(crate) fn is_settled(&self) -> bool {
        self.needed == 0 && self.wanted == 0 && self.used == 0
    }

    /// Whether a window may open for this report: always if its length is known, otherwise only with requests.
    pub(crate) fn may_open(&self) -> bool {
        let has_used_without = self.window == 0 && self.used > 0;
        self.length_ms < CALENDAR_MS || self.needed > 0 || has_used_without
    }

    /// The answer that nobody can decide at present.
    pub(crate) fn undecided(&self, retry_ms: u64) -> Grant {
        Grant {
            counter: self.counter,
            account: self.account,
            window: 0,
            sent_ms: self.sent_ms,
            granted: 0,
            opens_ms: 0,
            remaining_ms: 0,
            others: 0,
            retry_ms,
            is_crowded: false,
        }
    }

    /// The answer that there is no room for the counter.
    pub(crate) fn crowded(&self, retry_ms: u64) -> Grant {
        Grant {
            is_crowded: true,
            ..self.undecided(retry_ms)
        }
    }
}

/// The owner of a counter tells an edge what it may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Grant {
    /// The counter.
    pub counter: CounterId,
    /// The edge's account, from its report; see [`Grant::reset`] for 0.
    pub account: u64,
    /// The window, numbered by owners in rising order. 0: nobody can decide at present, because the owner is new
    /// and waits for windows of the old one to end, or has no room; the edge decides without an owner until `retry_ms` have
    /// passed.
    pub window: u64,
    /// `sent_ms` of the newest report the owner had: all times count from then or later.
    pub sent_ms: u64,
    /// Tokens the edge was given in this window, all together.
    pub granted: u64,
    /// Time until the window opens; 0 if it is open.
    pub opens_ms: u64,
    /// Time until the window ends.
    pub remaining_ms: u64,
    /// Tokens of this window that all others used or hold.
    pub others: u64,
    /// If not 0, nothing more can be had before so much time has passed.
    pub retry_ms: u64,
    /// With window 0: whether that is for want of room. The edge then keeps the limit by itself.
    pub is_crowded: bool,
}

impl Grant {
    /// Tells any edge that an operator has reset a counter. No account has the number 0, so older edges ignore it.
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
            is_crowded: false,
        }
    }

    pub(crate) fn is_reset(&self) -> bool {
        self.account == 0
    }
}
