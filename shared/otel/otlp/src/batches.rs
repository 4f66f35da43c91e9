//! Exports the items of a queue in batches, one at a time.

use std::{sync::Arc, time::Duration};

use tidegate_tracer::Queue;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::{ExportCounts, client::ExportResult, config::SignalConfig};

/// The queue of one signal.
pub(crate) struct Batches<T> {
    pub(crate) queue: Arc<Queue<T>>,
    pub(crate) counts: Arc<ExportCounts>,
    interval: Duration,
}

impl<T: Send + 'static> Batches<T> {
    pub(crate) fn new(config: &SignalConfig) -> Self {
        let queue = Arc::new(Queue::new(config.limits));
        let counted = Arc::clone(&queue);
        Self {
            queue,
            counts: ExportCounts::new(config.name, move || counted.dropped()),
            interval: config.interval,
        }
    }

    /// Runs an export of `items` that were not queued, and returns whether it has succeeded. Their sender keeps them, so a
    /// failure drops none.
    pub(crate) async fn deliver(
        &self,
        items: usize,
        export: impl Future<Output = ExportResult>,
    ) -> bool {
        let result = export.await;
        let is_delivered = result.is_ok();
        self.counts
            .record(if is_delivered { items } else { 0 }, result);
        is_delivered
    }

    /// Exports each full batch, and what there is after each interval. After `stop` it empties the queue and returns.
    pub(crate) async fn run<F: Future<Output = ExportResult>>(
        &self,
        stop: &CancellationToken,
        export: impl Fn(Vec<T>) -> F,
    ) {
        loop {
            let is_stopping = tokio::select! {
                biased;
                () = stop.cancelled() => true,
                () = self.queue.full_batch() => false,
                () = sleep(self.interval) => false,
            };
            let batch = self.queue.take_batch();
            match batch.len() {
                0 if is_stopping => return,
                0 => {}
                items => {
                    let result = export(batch).await;
                    self.counts.record(items, result);
                }
            }
        }
    }
}
