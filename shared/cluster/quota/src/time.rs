//! Times on which both halves rely. All are milliseconds, measured by the clock of whoever counts them.

/// Windows up to this length live in the memory of their owner alone; longer ones also have a [`Mark`].
///
/// [`Mark`]: crate::owner::Mark
pub const SOFT_MS: u64 = 1000;

/// Windows up to this length are rates: an edge counts their time from when a grant arrives, not from when it asked. Else a
/// window could be over before an edge far away has its tokens. They are then used late by up to the time of a message;
/// no token is used twice, so in the long run the limit holds.
pub const RATE_MS: u64 = 500;

/// Windows from this length on may follow the calendar, so that no two are alike. They open with a request, which says the
/// length; shorter ones also for edges that want tokens ahead of time.
pub(crate) const CALENDAR_MS: u64 = 12 * 3_600_000;

/// How long an owner keeps the account of an edge that it does not hear of. What the edge held then counts as spent.
pub(crate) const SILENT_MS: u64 = 600_000;

/// How long an edge goes on with an account for which it has no answer: less, so that the owner still has it.
pub(crate) const UNANSWERED_MS: u64 = SILENT_MS / 2;

/// How long an owner that has proven its office may open windows without a mark.
pub const CONFIRMED_MS: u64 = 500;

/// How long a new owner opens no windows without a mark: until all the old one could have opened have ended. The old
/// one was confirmed at most [`CONFIRMED_MS`] ago, granted the next window at most half a window ahead,
/// and that window is at most [`SOFT_MS`] long; the rest is for drift.
pub const QUIET_MS: u64 = CONFIRMED_MS + SOFT_MS / 2 + SOFT_MS + 10;

/// The time between two regular looks of an edge at a counter. Tokens that it does not need go back then.
#[must_use]
pub(crate) fn look_ms(length_ms: u64) -> u64 {
    (length_ms / 4).clamp(10, 1000)
}

/// How long before the end of a window tokens for the next one are given.
#[must_use]
pub(crate) fn lead_ms(length_ms: u64) -> u64 {
    (length_ms / 2).min(1000)
}

/// The most by which two clocks come apart in a time: each is wrong by at most 0.1 %, and shows whole milliseconds.
#[must_use]
pub(crate) fn drift_ms(time_ms: u64) -> u64 {
    time_ms.div_ceil(400) + 1
}
