//! When the leader has work for a certificate. Times are Unix milliseconds.

use tidegate_control_acme::RenewalWindow;
use tidegate_model::certificate::Validity;

use crate::{
    progress::{Issued, order_digest},
    stored::Stored,
};

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
pub(crate) const DAY_MS: u64 = 24 * HOUR_MS;
/// The shortest time between two orders.
const PAUSE_MIN_MS: u64 = 10_000;
const PAUSE_MAX_MS: u64 = 6 * HOUR_MS;

impl Stored {
    /// Returns the time of its next step, if it has any.
    pub(crate) fn due_ms(&self) -> Option<u64> {
        let notice_ms = self
            .notices_ms()
            .find(|time_ms| *time_ms > self.progress.notice_ms);
        [
            self.order_ms(),
            self.issued().map(|issued| issued.check_ms),
            notice_ms,
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// Returns the last order, if it is what the manifest asks for.
    pub(crate) fn issued(&self) -> Option<&Issued> {
        self.progress
            .issued
            .as_ref()
            .filter(|issued| issued.digest == order_digest(&self.spec))
    }

    /// Returns when to start or continue an order.
    pub(crate) fn order_ms(&self) -> Option<u64> {
        self.spec.acme()?;
        Some(match (&self.progress.failure, &self.progress.order) {
            (Some(failure), _) => failure.retry_ms,
            (None, Some(_)) => 0,
            (None, None) => self.issued().map_or(0, |issued| match issued.replacement {
                // Not 0, with which it would wait among the first orders.
                Some(_) => issued.time_ms,
                None => issued.renewal_ms,
            }),
        })
    }

    /// Returns the times of its expiry notices in ascending order.
    pub(crate) fn notices_ms(&self) -> impl Iterator<Item = u64> {
        self.chain()
            .into_iter()
            .flat_map(|(_, validity)| notices_ms(validity))
    }
}

/// None is before the last fifth of the lifetime, by when a certificate is normally renewed.
fn notices_ms(validity: Validity) -> [u64; 4] {
    [30, 7, 1, 0].map(|days| validity.expires_ms - (days * DAY_MS).min(validity.lifetime_ms() / 5))
}

/// Returns the wait after `count` consecutive failures. A short-lived certificate gets several attempts before it expires.
pub(crate) fn backoff_ms(count: u32, served: Option<Validity>, now_ms: u64) -> u64 {
    let valid = served.filter(|validity| now_ms < validity.expires_ms);
    let max = valid
        .map_or(PAUSE_MAX_MS, |validity| validity.lifetime_ms() / 20)
        .clamp(PAUSE_MIN_MS, PAUSE_MAX_MS);
    PAUSE_MIN_MS
        .saturating_mul(4_u64.saturating_pow(count.saturating_sub(1)))
        .min(max)
}

impl Issued {
    /// Plans the renewal after two thirds of the lifetime, until the authority suggests a time.
    pub(crate) fn new(digest: String, validity: Validity, now_ms: u64) -> Self {
        let mut issued = Self {
            digest,
            time_ms: now_ms,
            renewal_ms: 0,
            check_ms: now_ms,
            replacement: None,
            account: None,
        };
        issued.renew_at(validity.expires_ms - validity.lifetime_ms() / 3, validity);
        issued
    }

    /// Moves the renewal to a random time in the authority's window, unless it is in there, and plans the next check.
    pub(crate) fn follow(
        &mut self,
        window: Option<RenewalWindow>,
        validity: Validity,
        now_ms: u64,
    ) {
        let wait_ms = window
            .as_ref()
            .and_then(|window| u64::try_from(window.retry_after.as_millis()).ok());
        self.check_ms = now_ms + wait_ms.unwrap_or(PAUSE_MAX_MS).clamp(MINUTE_MS, DAY_MS);
        if let Some(window) = window.filter(|window| !window.times_ms.contains(&self.renewal_ms)) {
            self.renew_at(rand::random_range(window.times_ms), validity);
        }
    }

    /// No window causes a loop of orders, or leaves too little time for failures.
    fn renew_at(&mut self, time_ms: u64, validity: Validity) {
        let earliest = self.time_ms + (validity.lifetime_ms() / 10).clamp(PAUSE_MIN_MS, HOUR_MS);
        self.renewal_ms = time_ms
            .min(validity.expires_ms - validity.lifetime_ms() / 4)
            .max(earliest);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const fn days(count: u64) -> Validity {
        Validity {
            starts_ms: 0,
            expires_ms: count * DAY_MS,
        }
    }

    #[test]
    fn renewal_follows_the_window_within_bounds_and_else_the_lifetime() {
        let renewal = |times_ms: Option<_>| {
            let mut issued = Issued::new(String::new(), days(60), 0);
            issued.follow(
                times_ms.map(|times_ms| RenewalWindow {
                    times_ms,
                    retry_after: Duration::ZERO,
                }),
                days(60),
                0,
            );
            assert!(issued.check_ms >= MINUTE_MS);
            issued.renewal_ms
        };
        assert_eq!(renewal(None), 40 * DAY_MS);
        assert_eq!(renewal(Some(9 * DAY_MS..10 * DAY_MS)) / DAY_MS, 9);
        assert_eq!(renewal(Some(0..1)), HOUR_MS);
        assert_eq!(renewal(Some(70 * DAY_MS..71 * DAY_MS)), 45 * DAY_MS);
    }

    #[test]
    fn failures_back_off_less_for_a_short_lived_certificate() {
        assert_eq!(
            [1, 2, 3, 99].map(|count| backoff_ms(count, None, 0)),
            [10_000, 40_000, 160_000, 6 * HOUR_MS]
        );
        assert_eq!(
            [0, DAY_MS].map(|now_ms| backoff_ms(99, Some(days(1)), now_ms)),
            [72 * MINUTE_MS, 6 * HOUR_MS]
        );
    }

    #[test]
    fn notices_begin_after_the_usual_renewal() {
        assert_eq!(
            notices_ms(days(365)).map(|ms| ms / DAY_MS),
            [335, 358, 364, 365]
        );
        assert_eq!(notices_ms(days(10)).map(|ms| ms / DAY_MS), [8, 8, 9, 10]);
    }
}
