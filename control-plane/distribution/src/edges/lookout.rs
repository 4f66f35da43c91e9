//! When to look at edges again, for whoever waits until they are as wanted.

use std::time::Duration;

use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

/// Longest time until the next look if no edge of this node says anything; those of other nodes report there.
const QUIET_MAX: Duration = Duration::from_millis(50);
/// Longest pause that somebody who has waited for long makes between two looks.
const PAUSE_MAX: Duration = Duration::from_millis(500);

/// Says when to look again.
#[derive(Debug)]
pub struct Lookout {
    /// Changes whenever an edge of this node connects, reports or leaves.
    changed: watch::Receiver<u64>,
    begun: Instant,
}

impl Lookout {
    pub(super) fn new(changed: watch::Receiver<u64>) -> Self {
        Self {
            changed,
            begun: Instant::now(),
        }
    }

    /// Resolves when it is time for another look.
    ///
    /// With many edges there is something new all the time. So pauses grow with the time waited: what is fast is seen at
    /// once, and what takes long costs few looks.
    pub async fn next(&mut self) {
        sleep((self.begun.elapsed() / 4).min(PAUSE_MAX)).await;
        // Whether something has changed or it is merely time, the next thing to do is to look.
        let _ = timeout(QUIET_MAX, self.changed.changed()).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn many_changes_cost_few_looks() {
        let changes = watch::Sender::new(0);
        let mut lookout = Lookout::new(changes.subscribe());
        let busy = async {
            loop {
                changes.send_modify(|count| *count += 1);
                sleep(Duration::from_millis(1)).await;
            }
        };
        let looks = async {
            let (begun, mut looks) = (Instant::now(), 0);
            while begun.elapsed() < Duration::from_secs(10) {
                lookout.next().await;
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
