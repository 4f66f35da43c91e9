//! What has been so for too long, by the time that has really passed: clocks may be set.

use std::{collections::BTreeMap, time::Duration};

use tokio::time::Instant;

/// Names that something is the case with, and since when this process has seen it.
#[derive(Debug, Default)]
pub(crate) struct Overdue {
    since: BTreeMap<String, Instant>,
}

impl Overdue {
    /// Takes all names that it is so with now, and gives those that it has been so with for `patience`.
    pub(crate) fn look(
        &mut self,
        names: impl IntoIterator<Item = String>,
        patience: Duration,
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
            .filter(|(_, since)| now.saturating_duration_since(**since) >= patience);
        overdue.map(|(name, _)| name.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_begins_anew_after_a_look_at_which_all_was_well() {
        const HOUR: Duration = Duration::from_secs(3600);
        let mut overdue = Overdue::default();
        let start = Instant::now();
        let mut look = |names: &[&str], hours: u32| {
            let names = names.iter().map(|name| (*name).to_owned());
            overdue.look(names, 24 * HOUR, start + hours * HOUR)
        };
        assert!(look(&["b"], 0).is_empty());
        assert!(look(&["b"], 23).is_empty());
        assert_eq!(look(&["b"], 24), ["b"]);
        assert!(look(&["a"], 25).is_empty());
        assert!(look(&["a", "b"], 26).is_empty());
        assert_eq!(look(&["a", "b"], 49), ["a"]);
        assert_eq!(look(&["a", "b"], 50), ["a", "b"]);
    }
}
