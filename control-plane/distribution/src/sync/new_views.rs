//! How many views an edge may have made. Each costs memory on every node, and an edge makes one by naming other tags.

use std::{collections::HashMap, time::Duration};

use parking_lot::Mutex;
use tokio::time::Instant;

/// Views one edge may have made within [`PERIOD`]. Tags of an edge change rarely.
pub(super) const PER_EDGE_MAX: usize = 5;
/// As long as a view lives that nobody uses.
const PERIOD: Duration = Duration::from_secs(24 * 60 * 60);

/// When each edge had views made through this node, while it counts.
#[derive(Debug, Default)]
pub(super) struct NewViews(Mutex<HashMap<String, Vec<Instant>>>);

impl NewViews {
    /// Counts one more for an edge; false if it has had enough.
    pub(super) fn count(&self, edge_id: &str, now: Instant) -> bool {
        let mut edges = self.0.lock();
        edges.retain(|_, made| {
            made.retain(|made| now.saturating_duration_since(*made) < PERIOD);
            !made.is_empty()
        });
        let made = edges.entry(edge_id.to_owned()).or_default();
        let is_allowed = made.len() < PER_EDGE_MAX;
        if is_allowed {
            made.push(now);
        }
        is_allowed
    }

    /// Takes back what was counted at `now`: no view was made.
    pub(super) fn take_back(&self, edge_id: &str, now: Instant) {
        if let Some(made) = self.0.lock().get_mut(edge_id) {
            made.retain(|made| *made != now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edge_has_a_few_views_made_in_a_day() {
        let views = NewViews::default();
        let start = Instant::now();
        for _ in 0..PER_EDGE_MAX {
            assert!(views.count("greedy", start));
        }
        assert!(!views.count("greedy", start));
        assert!(views.count("other", start));
        assert!(views.count("greedy", start + PERIOD));
        for _ in 0..=PER_EDGE_MAX {
            assert!(views.count("unlucky", start));
            views.take_back("unlucky", start);
        }
    }
}
