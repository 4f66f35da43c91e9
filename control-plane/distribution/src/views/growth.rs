//! Views that were registered and have to be grown: beside the log, since one with millions of objects takes seconds.

use std::{collections::VecDeque, future::pending, sync::Arc};

use tidegate_consensus::AppliedBatch;
use tokio::task::JoinHandle;

use super::{
    follow::GrowError,
    forest::{GrownView, RootMismatch},
};

/// Batches of the log kept for views that grow. Beyond it growing everything anew is cheaper.
pub(super) const MISSED_MAX: usize = 100_000;

/// A view as of some moment of the state; `None` if it was removed before.
pub(super) type Grown = Result<Option<GrownView>, GrowError>;

/// One view grows at a time; what the log brings meanwhile is kept for it.
#[derive(Debug, Default)]
pub(super) struct Growth {
    waiting: VecDeque<String>,
    growing: Option<Growing>,
}

#[derive(Debug)]
struct Growing {
    view_id: String,
    work: JoinHandle<Grown>,
    missed: Vec<Arc<AppliedBatch>>,
}

/// More was missed than is worth keeping.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct TooFarBehind;

impl Growth {
    /// Takes a view that was registered.
    pub(super) fn add(&mut self, view_id: &str) {
        self.waiting.push_back(view_id.to_owned());
    }

    /// Forgets a view that was removed.
    pub(super) fn remove(&mut self, view_id: &str) {
        self.waiting.retain(|waiting| waiting != view_id);
        self.growing.take_if(|growing| growing.view_id == view_id);
    }

    /// Keeps what the view that grows does not know yet.
    pub(super) fn missed(&mut self, batch: &Arc<AppliedBatch>) -> Result<(), TooFarBehind> {
        let Some(growing) = &mut self.growing else {
            return Ok(());
        };
        growing.missed.push(Arc::clone(batch));
        if growing.missed.len() > MISSED_MAX {
            return Err(TooFarBehind);
        }
        Ok(())
    }

    /// Begins with the next view if none grows. `grow` is to read the state as it is when it is called, and not before.
    pub(super) fn begin<F>(&mut self, grow: impl FnOnce(String) -> F)
    where
        F: FnOnce() -> Grown + Send + 'static,
    {
        if self.growing.is_none()
            && let Some(view_id) = self.waiting.pop_front()
        {
            let work = tokio::task::spawn_blocking(grow(view_id.clone()));
            self.growing = Some(Growing {
                view_id,
                work,
                missed: Vec::new(),
            });
        }
    }

    /// Gives the view that grows once it has caught up with the log. Waits for ever while there is none; nothing is lost
    /// if it is not waited for to the end.
    pub(super) async fn next(&mut self) -> Result<Option<(String, GrownView)>, GrowError> {
        let Some(growing) = &mut self.growing else {
            return pending().await;
        };
        let grown = (&mut growing.work).await;
        let view_id = std::mem::take(&mut growing.view_id);
        let missed = std::mem::take(&mut growing.missed);
        self.growing = None;
        let Some(mut view) = grown.map_err(|_panic| GrowError::Panic)?? else {
            return Ok(None);
        };
        catch_up(&view_id, &mut view, &missed)?;
        Ok(Some((view_id, view)))
    }
}

fn catch_up(
    view_id: &str,
    view: &mut GrownView,
    missed: &[Arc<AppliedBatch>],
) -> Result<(), RootMismatch> {
    let grown_at = view.grown_at();
    let events = missed.iter().flat_map(|batch| &batch.events);
    for event in events.filter(|event| event.revision > grown_at) {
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

    fn view(index: u64) -> GrownView {
        let record = ViewRecord {
            view_id: "DEFAULT/".to_owned(),
            environment: "DEFAULT".to_owned(),
            ..ViewRecord::default()
        };
        GrownView::new(&record, index).unwrap()
    }

    fn put(revision: u64, id: &str) -> Event {
        Event {
            revision,
            live: Some(LiveChange {
                environment: "DEFAULT".to_owned(),
                kind: "api".to_owned(),
                id: id.to_owned(),
                object_hash: Some([1; 32]),
                object_len: 1,
                tags: Vec::new(),
                plan_tags: vec![Vec::new()],
                is_everywhere: false,
            }),
            ..event()
        }
    }

    fn event() -> Event {
        Event {
            revision: 0,
            environment: "DEFAULT".to_owned(),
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
    async fn a_view_has_what_the_log_brought_while_it_grew() {
        let expected = {
            let mut view = view(5);
            for event in [put(6, "a"), put(7, "b")] {
                view.change(event.revision, &event.live.as_ref().unwrap().into());
            }
            view.root()
        };
        let mut growth = Growth::default();
        growth.add("DEFAULT/");
        growth.add("DEFAULT/gone");
        growth.add("DEFAULT/next");
        let (state_is_read, read) = std::sync::mpsc::channel();
        growth.begin(|_| {
            move || {
                read.recv().unwrap();
                Ok(Some(view(5)))
            }
        });
        // The first was in the state already.
        growth
            .missed(&batch(vec![put(5, "old"), put(6, "a")]))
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
        growth.missed(&batch(vec![put(7, "b"), manifest])).unwrap();
        growth.remove("DEFAULT/gone");
        state_is_read.send(()).unwrap();
        let (view_id, grown) = growth.next().await.unwrap().unwrap();
        assert_eq!((view_id.as_str(), grown.root()), ("DEFAULT/", expected));
        assert_eq!(grown.newest().unwrap().position.revision, 7);

        growth.begin(|view_id| {
            assert_eq!(view_id, "DEFAULT/next");
            || Ok(Some(view(9)))
        });
        let (_, next) = growth.next().await.unwrap().unwrap();
        assert_eq!(next.root(), EMPTY_ROOT);
    }
}
