//! Builds newly registered views in the background, since one with millions of objects takes
//! seconds.

use std::{collections::VecDeque, future::pending, sync::Arc};

use tidegate_consensus::AppliedBatch;
use tokio::task::JoinHandle;

use super::{
    follow::BuildError,
    trees::{RootMismatch, TrackedView},
};

/// Maximum log batches buffered during a build. Beyond that, a full rebuild is cheaper.
pub(super) const MISSED_MAX: usize = 100_000;

/// A view built from a snapshot; `None` if it had been removed.
pub(super) type BuildResult = Result<Option<TrackedView>, BuildError>;

/// Builds one view at a time, and buffers the log batches that arrive meanwhile.
#[derive(Debug, Default)]
pub(super) struct ViewBackfill {
    queue: VecDeque<String>,
    running: Option<RunningBuild>,
}

#[derive(Debug)]
struct RunningBuild {
    view_id: String,
    work: JoinHandle<BuildResult>,
    missed: Vec<Arc<AppliedBatch>>,
}

/// The buffer of missed batches overflowed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct TooFarBehind;

impl ViewBackfill {
    /// Queues a registered view.
    pub(super) fn add(&mut self, view_id: &str) {
        self.queue.push_back(view_id.to_owned());
    }

    /// Cancels the build of a removed view.
    pub(super) fn remove(&mut self, view_id: &str) {
        self.queue.retain(|queue| queue != view_id);
        self.running.take_if(|running| running.view_id == view_id);
    }

    /// Buffers a batch for the view being built.
    pub(super) fn buffer_batch(&mut self, batch: &Arc<AppliedBatch>) -> Result<(), TooFarBehind> {
        let Some(running) = &mut self.running else {
            return Ok(());
        };
        running.missed.push(Arc::clone(batch));
        if running.missed.len() > MISSED_MAX {
            return Err(TooFarBehind);
        }
        Ok(())
    }

    /// Starts the next build if none is running. The job returned by `build` must read the state
    /// when it runs, not earlier.
    pub(super) fn start_next<F>(&mut self, build: impl FnOnce(String) -> F)
    where
        F: FnOnce() -> BuildResult + Send + 'static,
    {
        if self.running.is_none()
            && let Some(view_id) = self.queue.pop_front()
        {
            let work = tokio::task::spawn_blocking(build(view_id.clone()));
            self.running = Some(RunningBuild {
                view_id,
                work,
                missed: Vec::new(),
            });
        }
    }

    /// Returns the view being built once it has caught up with the log. Never resolves if there is
    /// none. Cancel safe.
    pub(super) async fn next(&mut self) -> Result<Option<(String, TrackedView)>, BuildError> {
        let Some(running) = &mut self.running else {
            return pending().await;
        };
        let built = (&mut running.work).await;
        let view_id = std::mem::take(&mut running.view_id);
        let missed = std::mem::take(&mut running.missed);
        self.running = None;
        let Some(mut view) = built.map_err(|_panic| BuildError::Panic)?? else {
            return Ok(None);
        };
        catch_up(&view_id, &mut view, &missed)?;
        Ok(Some((view_id, view)))
    }
}

fn catch_up(
    view_id: &str,
    view: &mut TrackedView,
    missed: &[Arc<AppliedBatch>],
) -> Result<(), RootMismatch> {
    let built_at = view.built_at();
    let events = missed.iter().flat_map(|batch| &batch.events);
    for event in events.filter(|event| event.revision > built_at) {
        if let Some(change) = &event.live {
            view.change(event.revision, &change.into());
        }
        if let Some(manifest) = &event.published
            && manifest.view_id == view_id
        {
            view.publish(manifest)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use tidegate_state::{Event, LiveChange, PublishedView, ResourceKind, ViewRecord};
    use tidegate_view::EMPTY_ROOT;

    use super::*;

    fn view(index: u64) -> TrackedView {
        let record = ViewRecord {
            view_id: "DEFAULT/".to_owned(),
            environment: "DEFAULT".into(),
            ..ViewRecord::default()
        };
        TrackedView::new(&record, index).unwrap()
    }

    fn put(revision: u64, id: &str) -> Event {
        Event {
            revision,
            live: Some(LiveChange {
                environment: "DEFAULT".into(),
                kind: "api".to_owned(),
                id: id.to_owned(),
                object_hash: Some([1; 32]),
                object_len: 1,
                tags: Vec::new(),
                plan_tags: vec![Vec::new().into()],
                is_everywhere: false,
            }),
            ..event()
        }
    }

    fn event() -> Event {
        Event {
            revision: 0,
            environment: "DEFAULT".into(),
            kind: ResourceKind::Api,
            id: String::new(),
            name: String::new(),
            deleted: false,
            actor: String::new(),
            time_ms: 0,
            live: None,
            published: None,
        }
    }

    fn batch(events: Vec<Event>) -> Arc<AppliedBatch> {
        Arc::new(AppliedBatch {
            index: events.last().unwrap().revision,
            events,
            reset: false,
        })
    }

    #[tokio::test]
    async fn backfill_catches_up_with_the_log() {
        let expected = {
            let mut view = view(5);
            for event in [put(6, "a"), put(7, "b")] {
                view.change(event.revision, &event.live.as_ref().unwrap().into());
            }
            view.root()
        };
        let mut growth = ViewBackfill::default();
        growth.add("DEFAULT/");
        growth.add("DEFAULT/gone");
        growth.add("DEFAULT/next");
        let (state_is_read, read) = std::sync::mpsc::channel();
        growth.start_next(|_| {
            move || {
                read.recv().unwrap();
                Ok(Some(view(5)))
            }
        });
        // The first was already in the state.
        growth
            .buffer_batch(&batch(vec![put(5, "old"), put(6, "a")]))
            .unwrap();
        let published = PublishedView {
            view_id: "DEFAULT/".to_owned(),
            epoch: 1,
            revision: 7,
            root: expected,
            manifest: bytes::Bytes::new(),
            signature: bytes::Bytes::new(),
            key_id: String::new(),
        };
        let manifest = Event {
            revision: 8,
            published: Some(published),
            ..event()
        };
        growth
            .buffer_batch(&batch(vec![put(7, "b"), manifest]))
            .unwrap();
        growth.remove("DEFAULT/gone");
        state_is_read.send(()).unwrap();
        let (view_id, built) = growth.next().await.unwrap().unwrap();
        assert_eq!((view_id.as_str(), built.root()), ("DEFAULT/", expected));
        assert_eq!(built.newest().unwrap().position.revision, 7);

        growth.start_next(|view_id| {
            assert_eq!(view_id, "DEFAULT/next");
            || Ok(Some(view(9)))
        });
        let (_, next) = growth.next().await.unwrap().unwrap();
        assert_eq!(next.root(), EMPTY_ROOT);
    }
}
