//! Paces the polling of callers that wait for edges to reach some state.

use std::time::Duration;

use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

/// Maximum wait for a local change before polling anyway, since remote edges report to other nodes.
const IDLE_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Maximum backoff between two polls.
const BACKOFF_MAX: Duration = Duration::from_millis(500);

/// Signals when to poll the edges again.
#[derive(Debug)]
pub struct ChangeNotifier {
    /// Changes whenever an edge of this node connects, reports or disconnects.
    changed: watch::Receiver<u64>,
    started: Instant,
}

impl ChangeNotifier {
    pub(super) fn new(changed: watch::Receiver<u64>) -> Self {
        Self {
            changed,
            started: Instant::now(),
        }
    }

    /// Resolves when it is time to poll again.
    ///
    /// With many edges, changes are constant. So the backoff grows with the time waited: fast
    /// results are seen immediately, and slow ones cost few polls.
    pub async fn next(&mut self) {
        sleep((self.started.elapsed() / 4).min(BACKOFF_MAX)).await;
        // The caller polls after either a change or the timeout.
        let _ = timeout(IDLE_POLL_INTERVAL, self.changed.changed()).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn many_changes_cause_few_polls() {
        let changes = watch::Sender::new(0);
        let mut notifier = ChangeNotifier::new(changes.subscribe());
        let busy = async {
            loop {
                changes.send_modify(|count| *count += 1);
                sleep(Duration::from_millis(1)).await;
            }
        };
        let looks = async {
            let (started, mut looks) = (Instant::now(), 0);
            while started.elapsed() < Duration::from_secs(10) {
                notifier.next().await;
                looks += 1;
            }
            looks
        };
        let looks = tokio::select! {
            looks = looks => looks,
            () = busy => 0,
        };
        assert!((20..80).contains(&looks), "{looks} looks");
    }
}
