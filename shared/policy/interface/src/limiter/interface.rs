//! The rate limiter interface: requests and decisions.

use std::{fmt, time::Duration};

use tidegate_quota::{
    edge::DEGRADED_PAUSE_MS,
    mode::{Mode, Unreachable},
};

use tidegate_quota::edge::ReservationId;

use super::window::Window;
use crate::future::BoxFuture;

/// Counts against limits. One per node: its workers share the counters.
pub trait Limiter: Send + Sync + fmt::Debug {
    /// Adds `weight` to a key's counter if the limit allows it, opening a window if there is none.
    ///
    /// Rejected requests are not counted.
    fn take(&self, request: &LimitRequest<'_>) -> LimitCheck;

    /// Unconditionally adds `weight`, which has already been used, to a key's counter. Returns how
    /// long the client should pause: zero while within the limit, otherwise until later windows
    /// have repaid the excess, at most
    /// [`DEBT_WINDOWS_MAX`](tidegate_quota::edge::DEBT_WINDOWS_MAX).
    ///
    /// This is for usage that is known only afterwards, such as message bytes. `weight` may exceed
    /// a whole window's limit. A key is used with [`Limiter::take`] or with this, never both. A key
    /// that contains the limit starts from zero when the limit changes.
    fn charge(&self, request: &LimitRequest<'_>) -> LimitCheck<Duration>;

    /// As [`Limiter::take`], for a `weight` that is an upper bound. Without a receipt, all of it stays counted.
    fn reserve(&self, request: &LimitRequest<'_>) -> LimitCheck<(Decision, Option<Receipt>)> {
        self.take(request).map(|decision| (decision, None))
    }

    /// Replaces the `reserved` weight of a receipt by the `used` one, if its window is still open.
    fn settle(&self, _key: &str, _receipt: Receipt, _reserved: u64, _used: u64) {}
}

/// Identifies the window in which a limiter has reserved a weight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Receipt {
    /// A window of this node, by its end.
    Local(u64),
    /// A lease from the counter's owner.
    Leased(ReservationId),
    /// A window in Redis.
    Redis {
        /// Its end on the clock of Redis; 0 if that is unknown.
        ends_ms: u64,
        /// Its latest end on the limiter's clock.
        latest_ms: u64,
    },
}

/// Pause for a charged client while the counter is unreachable and the limit must hold. It is as
/// long as the counter may take to become reachable.
pub const UNCOUNTED_PAUSE: Duration = Duration::from_millis(DEGRADED_PAUSE_MS);

/// A request to count usage against a limit.
#[derive(Clone, Copy, Debug)]
pub struct LimitRequest<'a> {
    /// Key of the counter, its kind included.
    pub key: &'a str,
    /// Where a credential starts and ends in the key. Operators see that part masked.
    pub secret: Option<(usize, usize)>,
    /// Group that shares a bound on the number of counters, so that a flood of keys in one tenant
    /// does not affect others.
    pub tenant: &'a str,
    /// Maximum count per window.
    pub limit: u64,
    /// Length of the window, which the first take opens.
    pub window: Window,
    /// How much this request counts.
    pub weight: u64,
    /// Now, in milliseconds since the Unix epoch.
    pub now_ms: u64,
    /// How nodes share the limit.
    pub mode: Mode,
    /// The behaviour if the counter's owner does not respond.
    pub unreachable: Unreachable,
}

/// A limiter's result: immediate, or pending a remote owner's decision.
pub enum LimitCheck<T = Decision> {
    /// Decided locally.
    Decided(T),
    /// Waiting for a remote decision.
    Waiting(BoxFuture<'static, T>),
}

impl<T: 'static> LimitCheck<T> {
    /// Converts the result.
    pub fn map<U: 'static>(self, convert: fn(T) -> U) -> LimitCheck<U> {
        match self {
            Self::Decided(result) => LimitCheck::Decided(convert(result)),
            Self::Waiting(result) => {
                LimitCheck::Waiting(Box::pin(async move { convert(result.await) }))
            }
        }
    }

    /// Returns the result, waiting if necessary.
    pub async fn result(self) -> T {
        match self {
            Self::Decided(result) => result,
            Self::Waiting(result) => result.await,
        }
    }
}

impl<T: fmt::Debug> fmt::Debug for LimitCheck<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Decided(result) => f.debug_tuple("Decided").field(result).finish(),
            Self::Waiting(_) => f.write_str("Waiting(..)"),
        }
    }
}

/// Result of a take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decision {
    /// Whether the request is allowed.
    pub is_allowed: bool,
    /// Status of the counter; `None` if it was unreachable and [`LimitRequest::unreachable`]
    /// decided.
    pub status: Option<RateLimitStatus>,
}

/// Status of a counter after a take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RateLimitStatus {
    /// Tokens taken in this window.
    pub count: u64,
    /// The end of the window in milliseconds since the Unix epoch.
    pub reset_ms: u64,
}
