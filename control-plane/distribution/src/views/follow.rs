//! Keeps the forest in step with the applied log of this node.

use std::{collections::VecDeque, pin::pin, sync::Arc};

use tidegate_consensus::{AppliedBatch, Consensus};
use tidegate_state::{Event, ReadError, ResourceKind, ViewRecord, query};
use tidegate_storage::StateView;
use tokio::sync::broadcast::{Receiver, error::RecvError};

use super::{
    forest::{Forest, GrownView, LiveObject, RootMismatch},
    growth::{Grown, Growth, MISSED_MAX},
    store::Views,
};

/// Entries read from the state at a time.
const PAGE: usize = 1024;

/// Why the forest cannot be grown from the state. Fatal: the node must not serve a guess.
#[derive(Debug, thiserror::Error)]
pub(super) enum GrowError {
    #[error(transparent)]
    State(#[from] ReadError),
    #[error(transparent)]
    Storage(#[from] tidegate_storage::Error),
    #[error("a registered view has malformed tags")]
    Tags(#[from] tidegate_model::TagError),
    #[error(transparent)]
    Mismatch(#[from] RootMismatch),
    #[error("the task that grows views panicked")]
    Panic,
}

/// What the log brings, in order.
struct News {
    events: Receiver<Arc<AppliedBatch>>,
    /// What came while something else was waited for.
    kept: VecDeque<Result<Arc<AppliedBatch>, RecvError>>,
}

impl News {
    fn new(events: Receiver<Arc<AppliedBatch>>) -> Self {
        Self {
            events,
            kept: VecDeque::new(),
        }
    }

    async fn next(&mut self) -> Result<Arc<AppliedBatch>, RecvError> {
        match self.kept.pop_front() {
            Some(kept) => kept,
            None => self.events.recv().await,
        }
    }

    /// Leaves out all that came until now, and that something was missed: the state has it.
    fn skip(&mut self) {
        *self = Self::new(self.events.resubscribe());
    }

    /// Waits for work that may take longer than the channel holds what comes meanwhile: under load it would be in vain, and so
    /// would every further try.
    async fn keep_during<F: Future>(&mut self, work: F) -> F::Output {
        let mut work = pin!(work);
        loop {
            let may_keep = self.kept.len() < MISSED_MAX && !self.events.is_closed();
            tokio::select! {
                biased;
                done = &mut work => return done,
                received = self.events.recv(), if may_keep => self.kept.push_back(received),
            }
        }
    }
}

/// Follows until consensus ends.
pub(super) async fn run(
    views: Arc<Views>,
    consensus: Consensus,
    events: Receiver<Arc<AppliedBatch>>,
) {
    let mut news = News::new(events);
    let mut rebuild = true;
    let mut growth = Growth::default();
    loop {
        if rebuild {
            growth = Growth::default();
            news.skip();
            let state = consensus.state();
            let grown = tokio::task::spawn_blocking(move || grow_forest(&state.snapshot()));
            match news.keep_during(grown).await {
                Ok(Ok((index, forest))) => views.replace(index, forest),
                Ok(Err(error)) => fatal(&error),
                Err(_panic) => fatal(&GrowError::Panic),
            }
        }
        growth.begin(|view_id| {
            let state = consensus.state();
            move || grow_registered(&state.snapshot(), &view_id)
        });
        rebuild = tokio::select! {
            received = news.next() => match received {
                Ok(batch) if batch.reset => true,
                Ok(batch) => {
                    follow(&views, &batch, &mut growth);
                    growth.missed(&batch).is_err()
                }
                Err(RecvError::Lagged(missed)) => {
                    tracing::warn!(missed, "views fell behind the log and are grown anew");
                    true
                }
                Err(RecvError::Closed) => return,
            },
            grown = growth.next() => {
                match grown {
                    Ok(Some((view_id, view))) => views.add(view_id, view),
                    Ok(None) => {}
                    Err(error) => fatal(&error),
                }
                false
            }
        };
    }
}

fn follow(views: &Views, batch: &AppliedBatch, growth: &mut Growth) {
    if batch.index <= views.index() {
        return;
    }
    let floor = views.index();
    for event in batch.events.iter().filter(|event| event.revision > floor) {
        follow_event(views, event, growth);
    }
    views.advanced(batch.index);
}

fn follow_event(views: &Views, event: &Event, growth: &mut Growth) {
    if let Some(change) = &event.live {
        views.change(event.revision, change);
    }
    match event.kind {
        ResourceKind::View if event.deleted => {
            growth.remove(&event.id);
            views.remove(&event.id);
        }
        ResourceKind::View if !views.has(&event.id) => growth.add(&event.id),
        ResourceKind::Keyset => views.keyset_added(),
        _ => {}
    }
    if let Some(manifest) = &event.published
        && let Err(mismatch) = views.publish(manifest)
    {
        tracing::error!(alarm = "VIEW_ROOT_MISMATCH", %mismatch, "this node's state has diverged");
        std::process::abort();
    }
}

/// Grows a view that was registered; it may have been removed since.
fn grow_registered(snapshot: &StateView, view_id: &str) -> Grown {
    let record = query::view(snapshot, view_id)?;
    let records: Vec<_> = record.into_iter().map(|record| record.value).collect();
    Ok(grow_views(snapshot, &records)?.pop())
}

/// Grows every registered view.
fn grow_forest(snapshot: &StateView) -> Result<(u64, Forest), GrowError> {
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
    let mut forest = Forest::default();
    // Views are sorted by id, which begins with the environment.
    for records in records.chunk_by(|one, next| one.environment == next.environment) {
        for (record, view) in records.iter().zip(grow_views(snapshot, records)?) {
            forest.add(record.view_id.clone(), view);
        }
    }
    Ok((index_of(snapshot)?, forest))
}

/// Content newer than the manifest is published by the leader soon; until then nothing is sent.
fn restore_published(
    snapshot: &StateView,
    view: &mut GrownView,
    view_id: &str,
) -> Result<(), GrowError> {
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

/// Grows views of one environment as of the snapshot, and restores what was published of them. Live objects are read once for
/// all views, because reading takes longer than inserting them into a tree.
fn grow_views(snapshot: &StateView, records: &[ViewRecord]) -> Result<Vec<GrownView>, GrowError> {
    let Some(ViewRecord { environment, .. }) = records.first() else {
        return Ok(Vec::new());
    };
    let index = index_of(snapshot)?;
    let views = records.iter().map(|record| GrownView::new(record, index));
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

fn index_of(snapshot: &StateView) -> Result<u64, GrowError> {
    Ok(snapshot.applied()?.map_or(0, |mark| mark.index))
}

/// A node that cannot read its own state must not go on: an edge would get a guess.
fn fatal(error: &dyn std::fmt::Display) -> ! {
    tracing::error!(alarm = "VIEW_STATE_UNREADABLE", %error, "views cannot be grown");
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
    async fn nothing_is_missed_while_all_views_are_grown() {
        let (log, events) = broadcast::channel(2);
        let mut news = News::new(events);
        let growing = async {
            for index in 1..=10 {
                log.send(batch(index)).unwrap();
                yield_now().await;
            }
        };
        news.keep_during(growing).await;
        for expected in 1..=10 {
            assert_eq!(news.next().await.unwrap().index, expected);
        }
    }

    #[tokio::test]
    async fn views_that_are_grown_anew_need_nothing_from_before() {
        let (log, events) = broadcast::channel(2);
        let mut news = News::new(events);
        // More than the channel holds.
        for index in 1..=10 {
            log.send(batch(index)).unwrap();
        }
        news.keep_during(yield_now()).await;
        assert_eq!(news.next().await, Err(RecvError::Lagged(8)));
        news.skip();
        log.send(batch(11)).unwrap();
        assert_eq!(news.next().await, Ok(batch(11)));
    }
}
