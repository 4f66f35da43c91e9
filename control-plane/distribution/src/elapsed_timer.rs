//! Tracks how long a condition has held, by the monotonic clock, since wall clocks can be set.

use std::{collections::BTreeMap, time::Duration};

use tokio::time::Instant;

/// Names for which a condition holds, with the time this process first observed it.
#[derive(Debug, Default)]
pub(crate) struct ElapsedTimer {
    since: BTreeMap<String, Instant>,
}

impl ElapsedTimer {
    /// Records the names for which the condition holds now; returns those for which it has held for
    /// `timeout`.
    pub(crate) fn observe(
        &mut self,
        names: impl IntoIterator<Item = String>,
        timeout: Duration,
        now: Instant,
    ) -> Vec<String> {
        let since = names.into_iter().map(|name| {
            let since = self.since.get(&name).copied().unwrap_or(now);
            (name, since)
        });
        self.since = since.collect();
        let overdue = self
            .since
            .iter()
            .filter(|(_, since)| now.saturating_duration_since(**since) >= timeout);
        overdue.map(|(name, _)| name.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timer_resets_when_condition_clears() {
        const HOUR: Duration = Duration::from_secs(3600);
        let mut overdue = ElapsedTimer::default();
        let start = Instant::now();
        let mut observe = |names: &[&str], hours: u32| {
            let names = names.iter().map(|name| (*name).to_owned());
            overdue.observe(names, 24 * HOUR, start + hours * HOUR)
        };
        assert!(observe(&["b"], 0).is_empty());
        assert!(observe(&["b"], 23).is_empty());
        assert_eq!(observe(&["b"], 24), ["b"]);
        assert!(observe(&["a"], 25).is_empty());
        assert!(observe(&["a", "b"], 26).is_empty());
        assert_eq!(observe(&["a", "b"], 49), ["a"]);
        assert_eq!(observe(&["a", "b"], 50), ["a", "b"]);
    }
}
