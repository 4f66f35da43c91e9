//! When edges leave a node that is cut off: they would take old configuration for the newest, and may reach other nodes.

use std::{future::pending, time::Duration};

use tokio::{
    sync::watch,
    time::{Instant, sleep_until},
};

/// Since when this node hears nothing new: what it knows may be old. `None` while it does.
pub type Alone = watch::Receiver<Option<Instant>>;

/// Time a node may be alone before its edges are asked to leave, as relays have it.
const ALONE_MAX: Duration = Duration::from_secs(30);

/// Resolves when an edge that comes now has been with a lone node for long enough.
pub(super) async fn left_alone(mut alone: Alone) {
    let came = Instant::now();
    // Not all of them at once.
    let spread = rand::random_range(1.0..1.5);
    loop {
        let since = *alone.borrow_and_update();
        let leaves = since.map(|since| came.max(since) + stay(came, since).mul_f64(spread));
        tokio::select! {
            changed = alone.changed() => {
                if changed.is_err() {
                    // The node is about to stop, and says so itself.
                    pending::<()>().await;
                }
            }
            () = sleep_until(leaves.unwrap_or(came)), if leaves.is_some() => return,
        }
    }
}

/// An edge that comes to a node which is alone already has found nobody better. It stays for as long again, so that it does not
/// come and go without end.
fn stay(came: Instant, since: Instant) -> Duration {
    came.saturating_duration_since(since).max(ALONE_MAX)
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_edge_leaves_a_lone_node_and_stays_longer_whenever_it_comes_back() {
        let (since, alone) = watch::channel(None);
        let day = Duration::from_secs(86_400);
        let stays = timeout(day, left_alone(alone.clone())).await;
        assert!(stays.is_err(), "the node is not alone");

        since.send_replace(Some(Instant::now()));
        let mut stays = Vec::new();
        for _ in 0..4 {
            let came = Instant::now();
            left_alone(alone.clone()).await;
            stays.push(came.elapsed());
        }
        assert!((ALONE_MAX..2 * ALONE_MAX).contains(&stays[0]), "{stays:?}");
        assert!(stays[3] >= 4 * ALONE_MAX, "{stays:?}");
    }
}
