//! Debounces publishing: after a short quiet period, or at the latest after a maximum delay. Does
//! no I/O.

use std::time::Duration;

use tokio::time::Instant;

/// Quiet period after the last change, long enough to cover one apply of several documents.
const QUIET_PERIOD: Duration = Duration::from_millis(20);
/// Maximum delay of the first change. Continuous changes are published five times per second.
const WAIT_MAX: Duration = Duration::from_millis(200);

/// Collects changes until it is time to publish them together.
#[derive(Debug, Default)]
pub(super) struct Coalescer {
    first: Option<Instant>,
    last: Option<Instant>,
    is_urgent: bool,
    /// The last change of gateways or routes, published or not.
    last_routing: Option<Instant>,
}

impl Coalescer {
    /// Records a change.
    pub(super) fn changed(&mut self, now: Instant) {
        self.first.get_or_insert(now);
        self.last = Some(now);
    }

    /// Records a change of only gateways and routes. Their writer sends batches, so one that follows a quiet period does not wait.
    pub(super) fn routing_changed(&mut self, now: Instant) {
        let previous = self.last_routing.replace(now);
        self.is_urgent |= previous.is_none_or(|previous| previous + QUIET_PERIOD <= now);
        self.changed(now);
    }

    /// Returns when to publish; `None` if nothing is pending.
    pub(super) fn due(&self) -> Option<Instant> {
        let (first, last) = self.first.zip(self.last)?;
        if self.is_urgent {
            return Some(first);
        }
        Some((last + QUIET_PERIOD).min(first + WAIT_MAX))
    }

    /// Clears the pending changes, which are being published.
    pub(super) fn clear(&mut self) {
        *self = Self {
            last_routing: self.last_routing,
            ..Self::default()
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn single_change_waits_for_quiet_period() {
        let start = Instant::now();
        let mut coalescer = Coalescer::default();
        assert_eq!(coalescer.due(), None);
        coalescer.changed(start);
        assert_eq!(coalescer.due(), Some(start + QUIET_PERIOD));
    }

    #[test]
    fn a_route_waits_only_if_it_closely_follows_another() {
        let (mut now, mut coalescer) = (Instant::now(), Coalescer::default());
        for (pause, wait) in [
            (Duration::ZERO, Duration::ZERO),
            (QUIET_PERIOD / 2, QUIET_PERIOD),
            (QUIET_PERIOD, Duration::ZERO),
        ] {
            now += pause;
            coalescer.routing_changed(now);
            coalescer.changed(now);
            assert_eq!(coalescer.due(), Some(now + wait));
            coalescer.clear();
        }
    }

    #[test]
    fn continuous_changes_publish_after_max_delay() {
        let start = Instant::now();
        let mut coalescer = Coalescer::default();
        for step in 0..100 {
            coalescer.changed(start + Duration::from_millis(10 * step));
        }
        assert_eq!(coalescer.due(), Some(start + WAIT_MAX));
        coalescer.clear();
        assert_eq!(coalescer.due(), None);
    }
}
