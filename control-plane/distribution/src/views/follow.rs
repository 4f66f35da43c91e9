//! Keeps the view trees in step with this node's applied log.

use std::{collections::VecDeque, pin::pin, sync::Arc};

use tidegate_consensus::{AppliedBatch, Consensus};
use tidegate_state::{Event, ReadError, ResourceKind, ViewRecord, query};
use tidegate_storage::StateView;
use tokio::sync::broadcast::{Receiver, error::RecvError};

use super::{
    backfill::{BuildResult, MISSED_MAX, ViewBackfill},
    live_object::LiveObject,
    store::Views,
    trees::{RootMismatch, TrackedView, ViewTrees},
};

/// Page size when reading the state.
const PAGE: usize = 1024;

/// Error building the view trees. It is fatal: the node must not serve a view that may be wrong.
#[derive(Debug, thiserror::Error)]
pub(super) enum BuildError {
    #[error(transparent)]
    State(#[from] ReadError),
    #[error(transparent)]
    Storage(#[from] tidegate_storage::Error),
    #[error("a registered view has malformed tags")]
    Tags(#[from] tidegate_model::TagError),
    #[error(transparent)]
    Mismatch(#[from] RootMismatch),
    #[error("the task that builds views panicked")]
    Panic,
}

/// Applied log batches, in order.
struct LogEvents {
    events: Receiver<Arc<AppliedBatch>>,
    /// Batches received while waiting for other work.
    buffered: VecDeque<Result<Arc<AppliedBatch>, RecvError>>,
}

impl LogEvents {
    fn new(events: Receiver<Arc<AppliedBatch>>) -> Self {
        Self {
            events,
            buffered: VecDeque::new(),
        }
    }

    async fn next(&mut self) -> Result<Arc<AppliedBatch>, RecvError> {
        match self.buffered.pop_front() {
            Some(buffered) => buffered,
            None => self.events.recv().await,
        }
    }

    /// Discards all pending batches and any lag, since the state already includes them.
    fn skip(&mut self) {
        *self = Self::new(self.events.resubscribe());
    }

    /// Awaits `work` while buffering batches. Under load the channel would otherwise overflow and
    /// force another rebuild, every time.
    async fn buffer_during<F: Future>(&mut self, work: F) -> F::Output {
        let mut work = pin!(work);
        loop {
            let may_buffer = self.buffered.len() < MISSED_MAX && !self.events.is_closed();
            tokio::select! {
                biased;
                done = &mut work => return done,
                received = self.events.recv(), if may_buffer => self.buffered.push_back(received),
            }
        }
    }
}

/// Follows the log until consensus shuts down.
pub(super) async fn run(
    views: Arc<Views>,
    consensus: Consensus,
    events: Receiver<Arc<AppliedBatch>>,
) {
    let mut log_events = LogEvents::new(events);
    let mut rebuild = true;
    let mut backfill = ViewBackfill::default();
    loop {
        if rebuild {
            backfill = ViewBackfill::default();
            log_events.skip();
            let state = consensus.state();
            let built = tokio::task::spawn_blocking(move || build_all(&state.snapshot()));
            match log_events.buffer_during(built).await {
                Ok(Ok((index, trees))) => views.replace(index, trees),
                Ok(Err(error)) => fatal(&error),
                Err(_panic) => fatal(&BuildError::Panic),
            }
        }
        backfill.start_next(|view_id| {
            let state = consensus.state();
            move || build_registered(&state.snapshot(), &view_id)
        });
        rebuild = tokio::select! {
            received = log_events.next() => match received {
                Ok(batch) if batch.reset => true,
                Ok(batch) => {
                    follow(&views, &batch, &mut backfill);
                    backfill.buffer_batch(&batch).is_err()
                }
                Err(RecvError::Lagged(missed)) => {
                    tracing::warn!(missed, "view trees fell behind the Raft log; rebuilding");
                    true
                }
                Err(RecvError::Closed) => return,
            },
            built = backfill.next() => {
                match built {
                    Ok(Some((view_id, view))) => views.add(view_id, view),
                    Ok(None) => {}
                    Err(error) => fatal(&error),
                }
                false
            }
        };
    }
}

fn follow(views: &Views, batch: &AppliedBatch, backfill: &mut ViewBackfill) {
    if batch.index <= views.index() {
        return;
    }
    let floor = views.index();
    for event in batch.events.iter().filter(|event| event.revision > floor) {
        follow_event(views, event, backfill);
    }
    views.advanced(batch.index);
}

fn follow_event(views: &Views, event: &Event, backfill: &mut ViewBackfill) {
    if let Some(change) = &event.live {
        views.change(event.revision, change);
    }
    match event.kind {
        ResourceKind::View if event.deleted => {
            backfill.remove(&event.id);
            views.remove(&event.id);
        }
        ResourceKind::View if !views.has(&event.id) => backfill.add(&event.id),
        ResourceKind::Keyset => views.keyset_added(),
        _ => {}
    }
    if let Some(manifest) = &event.published
        && let Err(mismatch) = views.publish(manifest)
    {
        tracing::error!(alarm = "VIEW_ROOT_MISMATCH", %mismatch, fatal = true, "this node's state has diverged");
        std::process::abort();
    }
}

/// Builds a newly registered view, unless it has been removed since.
fn build_registered(snapshot: &StateView, view_id: &str) -> BuildResult {
    let record = query::view(snapshot, view_id)?;
    let records: Vec<_> = record.into_iter().map(|record| record.value).collect();
    Ok(build_views(snapshot, &records)?.pop())
}

/// Builds every registered view.
fn build_all(snapshot: &StateView) -> Result<(u64, ViewTrees), BuildError> {
    let mut records = Vec::new();
    let mut after: Option<String> = None;
    loop {
        let page = query::views(snapshot, after.as_deref(), PAGE)?;
        records.extend(page.items.into_iter().map(|record| record.value));
        after = page.next;
        if after.is_none() {
            break;
        }
    }
    let mut trees = ViewTrees::default();
    // Views are sorted by ID, which begins with the environment.
    for records in records.chunk_by(|one, next| one.environment == next.environment) {
        for (record, view) in records.iter().zip(build_views(snapshot, records)?) {
            trees.add(record.view_id.clone(), view);
        }
    }
    Ok((index_of(snapshot)?, trees))
}

/// Restores the published version if it matches the content. Otherwise nothing is sent until the
/// leader publishes the newer content.
fn restore_published(
    snapshot: &StateView,
    view: &mut TrackedView,
    view_id: &str,
) -> Result<(), BuildError> {
    let Some(manifest) = query::manifest(snapshot, view_id)? else {
        return Ok(());
    };
    let record = manifest.value;
    let published = tidegate_state::PublishedView {
        view_id: record.view_id,
        epoch: record.epoch,
        revision: record.revision,
        root: query::hash_of(&record.root)?,
        manifest: record.manifest,
        signature: record.signature,
        key_id: record.key_id,
    };
    if view.root() == published.root {
        view.publish(&published)?;
    }
    Ok(())
}

/// Builds views of one environment from the snapshot, and restores their published versions. Live
/// objects are read once for all views, because reading takes longer than inserting them into a
/// tree.
fn build_views(
    snapshot: &StateView,
    records: &[ViewRecord],
) -> Result<Vec<TrackedView>, BuildError> {
    let Some(ViewRecord { environment, .. }) = records.first() else {
        return Ok(Vec::new());
    };
    let index = index_of(snapshot)?;
    let views = records.iter().map(|record| TrackedView::new(record, index));
    let mut views = views.collect::<Result<Vec<_>, _>>()?;
    let mut after: Option<String> = None;
    loop {
        let page = query::live_objects(snapshot, environment, after.as_deref(), PAGE)?;
        let objects = page
            .items
            .iter()
            .map(|found| LiveObject::read(environment, found));
        let objects = objects.collect::<Result<Vec<_>, _>>()?;
        for view in &mut views {
            view.fill(&objects);
        }
        after = page.next;
        if after.is_none() {
            break;
        }
    }
    for (record, view) in records.iter().zip(&mut views) {
        restore_published(snapshot, view, &record.view_id)?;
    }
    Ok(views)
}

fn index_of(snapshot: &StateView) -> Result<u64, BuildError> {
    Ok(snapshot.applied()?.map_or(0, |mark| mark.index))
}

/// Aborts the process: a node that cannot read its own state must not serve edges.
fn fatal(error: &dyn std::fmt::Display) -> ! {
    tracing::error!(alarm = "VIEW_STATE_UNREADABLE", %error, fatal = true, "cannot build views");
    std::process::abort();
}

#[cfg(test)]
mod tests {
    use tokio::{sync::broadcast, task::yield_now};

    use super::*;

    fn batch(index: u64) -> Arc<AppliedBatch> {
        Arc::new(AppliedBatch {
            index,
            events: Vec::new(),
            reset: false,
        })
    }

    #[tokio::test]
    async fn buffers_batches_during_rebuild() {
        let (log, events) = broadcast::channel(2);
        let mut log_events = LogEvents::new(events);
        let growing = async {
            for index in 1..=10 {
                log.send(batch(index)).unwrap();
                yield_now().await;
            }
        };
        log_events.buffer_during(growing).await;
        for expected in 1..=10 {
            assert_eq!(log_events.next().await.unwrap().index, expected);
        }
    }

    #[tokio::test]
    async fn rebuild_discards_earlier_batches() {
        let (log, events) = broadcast::channel(2);
        let mut log_events = LogEvents::new(events);
        // More than the channel holds.
        for index in 1..=10 {
            log.send(batch(index)).unwrap();
        }
        log_events.buffer_during(yield_now()).await;
        assert_eq!(log_events.next().await, Err(RecvError::Lagged(8)));
        log_events.skip();
        log.send(batch(11)).unwrap();
        assert_eq!(log_events.next().await, Ok(batch(11)));
    }
}
