//! The parameters and results of a request for tokens.

#[cfg(doc)]
use super::tokens::Tokens;
use crate::TenantId;
use crate::mode::{Mode, Unreachable};
use crate::time::look_ms;

/// The terms of a counter. The newest request says them for all.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Terms {
    /// Who shares the bound on the number of counters with it.
    pub tenant: TenantId,
    /// Most tokens in a window.
    pub limit: u64,
    /// How long a window is that opens now, in milliseconds.
    pub length_ms: u64,
    /// How the edges share the limit. `Local` counters belong elsewhere.
    pub mode: Mode,
    /// What happens if no owner answers.
    pub unreachable: Unreachable,
}

impl Terms {
    /// The time between two regular looks at a counter.
    pub(super) fn look_ms(&self) -> u64 {
        match self.mode {
            Mode::Async { merge_ms } => merge_ms.max(10),
            Mode::Local | Mode::Lease | Mode::Exact => look_ms(self.length_ms),
        }
    }
}

/// How often a request has asked already.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Turn {
    /// Not yet.
    First,
    /// It has waited and can wait longer.
    Again {
        /// When it asked first.
        since_ms: u64,
    },
    /// It has waited and can wait no longer.
    Last {
        /// When it asked first.
        since_ms: u64,
    },
    /// It has waited, and the connection to the owner is lost.
    Lost,
    /// It cannot wait: there is no connection to the owner.
    Only,
}

/// Where a counter stands, for the headers of an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Standing {
    /// Tokens of the window that were used, this request included. What other edges hold counts as used.
    pub count: u64,
    /// When the window ends, by the clock of `now_ms`.
    pub reset_ms: u64,
}

/// What [`Tokens::take`] says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Take {
    /// The request may go on.
    Yes(Standing),
    /// The limit is reached.
    No(Standing),
    /// [`Tokens::ask`] must say.
    Ask,
}

/// What [`Tokens::ask`] says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The request may go on.
    Yes(Standing),
    /// The limit is reached.
    No(Standing),
    /// Wait until [`Tokens::granted`] returns true for the counter or this instant has come, and ask again.
    Wait {
        /// The instant.
        until_ms: u64,
    },
    /// No owner decides: this is what [`Unreachable`] says.
    Alone {
        /// Whether the request may go on.
        is_allowed: bool,
    },
    /// There is no room for the counter, here or at its owner. Who asks should keep the limit by itself: else a flood of keys
    /// would lift it.
    Crowded,
}
