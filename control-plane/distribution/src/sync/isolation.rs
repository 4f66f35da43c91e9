//! Moves edges off an isolated node, where they would mistake stale configuration for the latest.
//! They may be able to reach other nodes.

use std::{future::pending, time::Duration};

use tokio::{
    sync::watch,
    time::{Instant, sleep_until},
};

/// Time since which this node has received no updates and may be stale; `None` if it is not
/// isolated.
pub type IsolatedSince = watch::Receiver<Option<Instant>>;

/// How long a node may be isolated before its edges are drained. Relays use the same.
const ISOLATION_MAX: Duration = Duration::from_secs(30);

/// Resolves when an edge that connects now has been on an isolated node for long enough.
pub(super) async fn isolated_too_long(mut isolated: IsolatedSince) {
    let connected_at = Instant::now();
    // Jitter, so that not all edges leave at once.
    let jitter = rand::random_range(1.0..1.5);
    loop {
        let since = *isolated.borrow_and_update();
        let leave_at = since.map(|since| {
            connected_at.max(since) + stay_duration(connected_at, since).mul_f64(jitter)
        });
        tokio::select! {
            changed = isolated.changed() => {
                if changed.is_err() {
                    // The node is shutting down and drains its edges anyway.
                    pending::<()>().await;
                }
            }
            () = sleep_until(leave_at.unwrap_or(connected_at)), if leave_at.is_some() => return,
        }
    }
}

/// Returns how long an edge stays. One that connects to an already isolated node found no better
/// one, so it stays for as long as the node has been isolated, to avoid reconnecting endlessly.
fn stay_duration(connected_at: Instant, since: Instant) -> Duration {
    connected_at
        .saturating_duration_since(since)
        .max(ISOLATION_MAX)
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn edge_leaves_isolated_node_with_growing_delay() {
        let (since, isolated) = watch::channel(None);
        let day = Duration::from_secs(86_400);
        let stays = timeout(day, isolated_too_long(isolated.clone())).await;
        assert!(stays.is_err(), "the node is not alone");

        since.send_replace(Some(Instant::now()));
        let mut stays = Vec::new();
        for _ in 0..4 {
            let connected_at = Instant::now();
            isolated_too_long(isolated.clone()).await;
            stays.push(connected_at.elapsed());
        }
        assert!(
            (ISOLATION_MAX..2 * ISOLATION_MAX).contains(&stays[0]),
            "{stays:?}"
        );
        assert!(stays[3] >= 4 * ISOLATION_MAX, "{stays:?}");
    }
}
