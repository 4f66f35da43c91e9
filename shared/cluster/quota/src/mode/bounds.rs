//! Quota modes and the error bounds of each.

use crate::time::{SOFT_MS, look_ms};

/// How the edges share a limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// They do not: the limit holds for each of them.
    Local,
    /// Each decides with tokens it has in hand; the owner of the counter deals them out.
    #[default]
    Lease,
    /// As `Lease`, but nothing is kept in hand: each request asks the owner, many in one message.
    Exact,
    /// Each decides with what it last heard of the others, and tells them what it counted.
    Async {
        /// How often it tells, in milliseconds.
        merge_ms: u64,
    },
}

/// What an edge does when no owner answers and it has no tokens in hand.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Unreachable {
    /// It refuses. The limit holds.
    Closed,
    /// It goes on as before for a while: at the part of the limit it had in the last window. All edges cut off
    /// together let at most their part × L × F / W too many through.
    ///
    /// 5,000 a second, a fifth of that at edges that were cut off, F = 30 s: at most 30,000.
    LastLease {
        /// F: how long, in milliseconds.
        for_ms: u64,
    },
    /// It lets all through, counts, and tells the owner later.
    #[default]
    Open,
}

/// How long a message is taken to travel where nobody knows better, in milliseconds.
const DELAY_MS: u64 = 50;

/// How often edges merge at most, if the configuration does not say: as Gravitee.
const MERGE_MS_DEFAULT: u64 = 5000;

/// A window must be so many times longer than what `Async` is behind: then it lets 5 % too many through, if the
/// traffic is as large as the limit.
const MEANINGFUL: u64 = 20;

/// A combination of mode and window whose bound says nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "edges that merge every {merge_ms} ms are {behind_ms} ms behind, which is too much for a window of {window_ms} ms: \
     expected a window of at least {least_ms} ms, a shorter interval or another mode"
)]
pub struct Meaningless {
    /// The merge interval.
    pub merge_ms: u64,
    /// How old what an edge knows of the others may be.
    pub behind_ms: u64,
    /// The window.
    pub window_ms: u64,
    /// The shortest window for this interval.
    pub least_ms: u64,
}

impl Mode {
    /// Returns the mode for `"async": true` without an interval: as Gravitee every 5 s, more often if the window asks for
    /// it, and `Lease` if the window is too short for any interval.
    #[must_use]
    pub fn merging(window_ms: u64) -> Self {
        let merge_ms = (window_ms / MEANINGFUL / 2).saturating_sub(DELAY_MS);
        match merge_ms {
            0..DELAY_MS => Self::Lease,
            merge_ms => Self::Async {
                merge_ms: merge_ms.min(MERGE_MS_DEFAULT),
            },
        }
    }

    /// Checks that the bound of the mode means something for a window.
    ///
    /// # Errors
    /// [`Meaningless`] if the edges of an `Async` limit would know too little of each other.
    pub fn check(self, window_ms: u64) -> Result<(), Meaningless> {
        let Self::Async { merge_ms } = self else {
            return Ok(());
        };
        let behind_ms = behind_ms(merge_ms, DELAY_MS);
        let least_ms = behind_ms.saturating_mul(MEANINGFUL);
        if window_ms >= least_ms {
            return Ok(());
        }
        Err(Meaningless {
            merge_ms,
            behind_ms,
            window_ms,
            least_ms,
        })
    }

    /// Returns how many requests too many a window may let through while all edges reach the owner.
    #[must_use]
    pub fn overshoot(self, limit: u64, traffic: &Traffic) -> u64 {
        match self {
            Self::Local => limit.saturating_mul(traffic.edges.saturating_sub(1)),
            Self::Lease | Self::Exact => 0,
            Self::Async { merge_ms } => traffic
                .elsewhere_per_s
                .saturating_mul(behind_ms(merge_ms, traffic.delay_ms))
                .div_ceil(1000),
        }
    }

    /// Returns how many tokens of a window others may have in hand, and not need, when a client is refused.
    #[must_use]
    pub fn unused(self, window_ms: u64, traffic: &Traffic) -> u64 {
        let time_ms = match self {
            Self::Local | Self::Async { .. } => 0,
            // An edge has tokens for the time until its next look, and notices at that after it that nobody came.
            Self::Lease => look_ms(window_ms).saturating_mul(2),
            Self::Exact => traffic.delay_ms.saturating_mul(2),
        };
        let unused = traffic.elsewhere_per_s.saturating_mul(time_ms);
        unused.div_ceil(1000)
    }

    /// Returns how many tokens of a window a change of owner may cost.
    #[must_use]
    pub fn lost_with_owner(self, limit: u64, window_ms: u64) -> u64 {
        match self {
            Self::Local | Self::Async { .. } => 0,
            Self::Lease | Self::Exact if window_ms <= SOFT_MS => limit,
            Self::Lease | Self::Exact => limit.div_ceil(8),
        }
    }
}

/// The traffic of a counter, for bounds.
#[derive(Clone, Copy, Debug)]
pub struct Traffic {
    /// Edges that get requests.
    pub edges: u64,
    /// Requests per second that the other edges get, seen from one.
    pub elsewhere_per_s: u64,
    /// The time a message takes between edge and owner, in milliseconds.
    pub delay_ms: u64,
}

/// What one edge did just after it reported, another learns after its own next report: two intervals and two
/// ways later.
fn behind_ms(merge_ms: u64, delay_ms: u64) -> u64 {
    merge_ms.saturating_add(delay_ms).saturating_mul(2)
}
