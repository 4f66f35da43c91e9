//! Spreads the leases again after edges have joined.

use std::collections::HashMap;

use super::assignment::{Holders, Leased, Update};

/// Leases that move at once.
const MOVES_MAX: usize = 256;

/// Returns the releases of leases whose holders have two more than another eligible edge. A released lease is granted again
/// once its holder has finished its requests, so that no message is delivered twice.
pub(super) fn releases(holders: &Holders, subscriptions: &[Leased]) -> Vec<(Leased, Update)> {
    // The counts are not final while leases move.
    if subscriptions
        .iter()
        .any(|leased| leased.edge_id.is_empty() && holders.eligible(leased).next().is_some())
    {
        return Vec::new();
    }
    let mut counts = HashMap::<&str, usize>::new();
    subscriptions
        .iter()
        .for_each(|leased| *counts.entry(&leased.edge_id).or_default() += 1);
    let is_moved = |leased: &&Leased| {
        let count = |edge: &str| counts.get(edge).copied().unwrap_or(0);
        let target = holders
            .eligible(leased)
            .map(|(edge, _)| edge.as_str())
            .min_by_key(|edge| count(edge));
        let Some(target) = target.filter(|target| count(target) + 2 <= count(&leased.edge_id))
        else {
            return false;
        };
        counts
            .entry(target)
            .and_modify(|count| *count += 1)
            .or_insert(1);
        counts
            .get_mut(leased.edge_id.as_str())
            .into_iter()
            .for_each(|count| *count -= 1);
        true
    };
    let reported = subscriptions.iter().filter(|leased| {
        holders
            .reports
            .get(&leased.edge_id)
            .is_some_and(|report| !report.pinned_subscriptions.contains(&leased.id))
    });
    reported
        .filter(is_moved)
        .take(MOVES_MAX)
        .map(|leased| (leased.clone(), Update::Release))
        .collect()
}
