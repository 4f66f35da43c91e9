//! Regularly lowers the marks that a burst of reservations has raised.

use std::{sync::Arc, time::Duration};

use tidegate_telemetry::tasks::blocking;
use tokio::time::sleep;

use crate::Quotas;

/// A mark is lowered after a whole interval in which it was too high.
const INTERVAL: Duration = Duration::from_secs(15);

pub(crate) async fn run(quotas: Arc<Quotas>) {
    loop {
        sleep(INTERVAL).await;
        let quotas = Arc::clone(&quotas);
        // It visits every counter, which is too slow for the runtime's worker threads.
        let lower = move || quotas.dispatch(quotas.owned_shards.lower_marks(), None);
        if blocking(lower).await.is_err() {
            return;
        }
    }
}
