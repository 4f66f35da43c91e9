//! Tokens of one window, and what an edge knows of its times.

use crate::Grant;
use crate::time::drift_ms;

/// Largest difference between two estimates of the end of a window that is put down to the delay of messages.
const RESET_TOLERANCE_MS: u64 = 1000;

/// What an edge was given of one window.
///
/// An edge knows when a window opens and ends only up to the time its question and the answer took. So each end is two
/// instants, and in between a request may lie in either window:
///
/// ```text
///            until_ms   latest_ms
///  ── window 7 ──┤· · · · · ├
///                ┤· · · · · ├── window 8 ──
///                        from_ms
/// ```
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Lot {
    /// The owner's number; 0 for a window that the edge opened without one.
    pub(super) window: u64,
    pub(super) granted: u64,
    pub(super) returned: u64,
    /// Tokens used before the window was open for certain.
    pub(super) drawn: u64,
    /// Tokens used beyond what was granted, without an owner.
    pub(super) overdrawn: u64,
    /// From when the window is open for certain.
    pub(super) from_ms: u64,
    /// Until when it is open for certain.
    pub(super) until_ms: u64,
    /// From when it has ended for certain.
    pub(super) latest_ms: u64,
    /// When it ends, if both clocks are right. Clients see it, so it stays as it was first estimated.
    pub(super) reset_ms: u64,
    /// What others used or hold.
    pub(super) others: u64,
    /// Tokens of which the owner certainly knows that they were used.
    pub(super) told: u64,
}

impl Lot {
    /// A window without an owner, and without tokens.
    pub(super) fn own(now_ms: u64, length_ms: u64) -> Self {
        let ends_ms = now_ms.saturating_add(length_ms);
        Self {
            from_ms: now_ms,
            until_ms: ends_ms,
            latest_ms: ends_ms,
            reset_ms: ends_ms,
            ..Self::default()
        }
    }

    /// The window of a grant that arrived just now, without its tokens. The time that remained counts from `since_ms`.
    pub(super) fn of(grant: &Grant, since_ms: u64, now_ms: u64) -> Self {
        let remaining = grant.remaining_ms;
        let reset_ms = now_ms.saturating_add(remaining);
        Self {
            window: grant.window,
            from_ms: match grant.opens_ms {
                0 => now_ms,
                opens => now_ms.saturating_add(opens).saturating_add(drift_ms(opens)),
            },
            until_ms: since_ms.saturating_add(remaining - drift_ms(remaining).min(remaining)),
            latest_ms: reset_ms.saturating_add(drift_ms(remaining)),
            reset_ms,
            others: grant.others,
            ..Self::default()
        }
    }

    /// Takes over what a further grant tells of the same window: each is true, so the narrowest times are.
    pub(super) fn narrow(&mut self, told: &Self) {
        self.from_ms = self.from_ms.min(told.from_ms);
        self.until_ms = self.until_ms.max(told.until_ms);
        self.latest_ms = self.latest_ms.min(told.latest_ms);
        self.others = told.others;
    }

    /// Returns the end to show when this window, which the edge opened itself, turns out to be the owner's window `told`: the
    /// one that clients have seen, if the two differ by no more than messages take.
    pub(super) fn reset_within(&self, told: &Self, length_ms: u64) -> u64 {
        let tolerance_ms = RESET_TOLERANCE_MS.min(length_ms / 4);
        match self.reset_ms.abs_diff(told.reset_ms) <= tolerance_ms {
            true => self.reset_ms,
            false => told.reset_ms,
        }
    }

    /// Tokens left, as long as nobody but the account takes them.
    pub(super) fn left(&self) -> u64 {
        self.granted - self.returned - self.drawn
    }

    /// Tokens used, if so many are left.
    pub(super) fn used(&self, left: u64) -> u64 {
        (self.granted - self.returned - left).saturating_add(self.overdrawn)
    }

    /// What all edges used or hold.
    pub(super) fn held(&self) -> u64 {
        (self.granted - self.returned)
            .saturating_add(self.overdrawn)
            .saturating_add(self.others)
    }
}
