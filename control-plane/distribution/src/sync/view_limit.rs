//! Limits how many views an edge may create. Each view costs memory on every node, and an edge
//! creates one just by using other tags.

use std::{collections::HashMap, time::Duration};

use parking_lot::Mutex;
use tokio::time::Instant;

/// Maximum views that one edge may create within [`PERIOD`]. An edge's tags rarely change.
pub(super) const PER_EDGE_MAX: usize = 5;
/// Equal to the lifetime of an unused view.
const PERIOD: Duration = Duration::from_secs(24 * 60 * 60);

/// Times within the period at which each edge created views through this node.
#[derive(Debug, Default)]
pub(super) struct ViewLimiter(Mutex<HashMap<String, Vec<Instant>>>);

impl ViewLimiter {
    /// Counts a new view for an edge; returns false if it has reached the limit.
    pub(super) fn try_acquire(&self, edge_id: &str, now: Instant) -> bool {
        let mut edges = self.0.lock();
        edges.retain(|_, created| {
            created.retain(|created| now.saturating_duration_since(*created) < PERIOD);
            !created.is_empty()
        });
        let created = edges.entry(edge_id.to_owned()).or_default();
        let is_allowed = created.len() < PER_EDGE_MAX;
        if is_allowed {
            created.push(now);
        }
        is_allowed
    }

    /// Undoes the count made at `now`, because no view was created.
    pub(super) fn release(&self, edge_id: &str, now: Instant) {
        if let Some(created) = self.0.lock().get_mut(edge_id) {
            created.retain(|created| *created != now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_new_views_per_day() {
        let views = ViewLimiter::default();
        let start = Instant::now();
        for _ in 0..PER_EDGE_MAX {
            assert!(views.try_acquire("greedy", start));
        }
        assert!(!views.try_acquire("greedy", start));
        assert!(views.try_acquire("other", start));
        assert!(views.try_acquire("greedy", start + PERIOD));
        for _ in 0..=PER_EDGE_MAX {
            assert!(views.try_acquire("unlucky", start));
            views.release("unlucky", start);
        }
    }
}
