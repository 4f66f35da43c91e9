//! The rate limiter interface: requests and decisions.

use std::fmt;
use std::time::Duration;

use tidegate_quota::edge::ALONE_PAUSE_MS;
#[cfg(doc)]
use tidegate_quota::edge::DEBT_WINDOWS_MAX;
use tidegate_quota::mode::{Mode, Unreachable};

use super::window::Window;
use crate::kind::BoxFuture;

/// Counts against limits. One per node: its workers share the counters.
pub trait Limiter: Send + Sync + fmt::Debug {
    /// Adds `weight` to the counter of a key if the limit allows it, opening the window if there is none.
    ///
    /// What is refused does not count.
    fn take(&self, request: &LimitRequest<'_>) -> Take;

    /// Adds `weight` to the counter of a key in any case, because it was used already, and returns how long whoever used
    /// it should pause: zero while the limit allows it, otherwise until later windows have made up for it, at most
    /// [`DEBT_WINDOWS_MAX`].
    ///
    /// This is for what is known only afterwards, such as the bytes of a message. `weight` may be more than a whole
    /// window allows. A key is for [`Limiter::take`] or for this, never for both; one that contains the limit begins anew when
    /// that is changed.
    fn charge(&self, request: &LimitRequest<'_>) -> Take<Duration>;
}

/// How long whoever was charged pauses while nobody can count and the limit shall hold: as long as it may take until
/// somebody can.
pub const UNCOUNTED_PAUSE: Duration = Duration::from_millis(ALONE_PAUSE_MS);

/// What is counted and compared.
#[derive(Clone, Copy, Debug)]
pub struct LimitRequest<'a> {
    /// Key of the counter, its kind included.
    pub key: &'a str,
    /// Who shares a bound on the number of counters with it: a flood of keys at one leaves the others alone.
    pub tenant: &'a str,
    /// Most that fits in a window.
    pub limit: u64,
    /// Length of the window, which the first take opens.
    pub window: Window,
    /// How much this request counts.
    pub weight: u64,
    /// Now, in milliseconds since the Unix epoch.
    pub now_ms: u64,
    /// How nodes share the limit.
    pub mode: Mode,
    /// What happens if nobody who knows the counter answers.
    pub unreachable: Unreachable,
}

/// The answer of a limiter: at once, or when an owner elsewhere has decided.
pub enum Take<T = Decision> {
    /// Decided here.
    Decided(T),
    /// Decided elsewhere.
    Waiting(BoxFuture<'static, T>),
}

impl<T> Take<T> {
    /// Waits for the answer, if need be.
    pub async fn answer(self) -> T {
        match self {
            Self::Decided(answer) => answer,
            Self::Waiting(answer) => answer.await,
        }
    }
}

impl<T: fmt::Debug> fmt::Debug for Take<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Decided(answer) => f.debug_tuple("Decided").field(answer).finish(),
            Self::Waiting(_) => f.write_str("Waiting(..)"),
        }
    }
}

/// What became of a take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decision {
    /// Whether the request may go on.
    pub is_allowed: bool,
    /// Where the counter stands; `None` if nobody could count and [`LimitRequest::unreachable`] decided.
    pub standing: Option<Standing>,
}

/// Where a counter stands after a take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Standing {
    /// What was taken in this window.
    pub count: u64,
    /// The end of the window in milliseconds since the Unix epoch.
    pub reset_ms: u64,
}
