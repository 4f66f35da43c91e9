//! Streams the stored events that match a filter to one watcher.

use std::time::Duration;

use tidegate_control_auth::Identity;
use tidegate_proto::admin::v1::{WatchEvent, watch_event::Operation};
use tidegate_state::{
    Event, ResourceKind, StateReader,
    query::{self, EventCursor},
};
use tidegate_telemetry::clock::now_ms;
use tokio::{
    sync::{broadcast::error::RecvError, mpsc},
    time::{MissedTickBehavior, interval},
};
use tonic::Status;

use crate::{
    AdminError, Store,
    resource::{Kind, plain_kinds},
};

/// Page size when reading events.
const PAGE: usize = 256;
/// Interval of bookmarks, which report progress when there are no events.
const BOOKMARK_INTERVAL: Duration = Duration::from_secs(5);
/// Kinds that a client can watch, besides the plain kinds.
const KINDS: &[&str] = &[
    "api",
    "application",
    "subscription",
    "deployment",
    "token",
    "identity",
    "authority",
    "keyset",
    "view",
    "environment",
    "shared-policy-group",
    "dictionary",
    "organization",
];

/// Returns every kind that a client may watch.
pub(super) fn kinds() -> impl Iterator<Item = &'static str> {
    KINDS.iter().copied().chain(plain_kinds().map(Kind::name))
}

/// Event filter of a watcher.
#[derive(Debug, Clone)]
pub(super) struct Filter {
    pub(super) environment: String,
    /// Empty for all.
    pub(super) kind: String,
}

impl Filter {
    fn accepts(&self, event: &Event) -> bool {
        let (kind, _) = kind_and_id(event);
        (event.environment.is_empty() || event.environment == self.environment)
            && kinds().any(|known| known == kind)
            && (self.kind.is_empty() || self.kind == kind)
    }
}

pub(super) async fn follow(
    store: &Store,
    identity: &Identity,
    filter: &Filter,
    mut cursor: EventCursor,
    out: &mpsc::Sender<Result<WatchEvent, Status>>,
) -> Result<(), Status> {
    let mut feed = store.consensus().events();
    let mut bookmarks = interval(BOOKMARK_INTERVAL);
    bookmarks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        // Read first, so that all events up to it are in the state when it is queried.
        let applied = store.consensus().status().applied;
        cursor = match catch_up(store, identity, filter, cursor, out).await? {
            Some(cursor) => cursor.max(EventCursor::after_revision(applied)),
            None => return Ok(()),
        };
        tokio::select! {
            _ = out.closed() => return Ok(()),
            _ = bookmarks.tick() => {
                if out.send(Ok(bookmark(cursor.revision))).await.is_err() {
                    return Ok(());
                }
            }
            received = feed.recv() => match received {
                Ok(_) | Err(RecvError::Lagged(_)) => {}
                Err(RecvError::Closed) => return Err(AdminError::Shutdown.into()),
            },
        }
    }
}

/// Sends all stored events after `cursor` while the watcher's token is valid. Returns `None` if the
/// watcher has disconnected.
async fn catch_up(
    store: &Store,
    identity: &Identity,
    filter: &Filter,
    mut cursor: EventCursor,
    out: &mpsc::Sender<Result<WatchEvent, Status>>,
) -> Result<Option<EventCursor>, Status> {
    loop {
        let identity = identity.clone();
        let work = move |state: &dyn StateReader| {
            if let Err(rejection) = identity.check(state, now_ms()) {
                return Ok(Err(rejection));
            }
            if query::events_pruned_to(state)? > cursor.revision {
                return Err(AdminError::RevisionGone(cursor.revision));
            }
            Ok(Ok(query::events(state, cursor, PAGE)?))
        };
        let events = store.read_unbounded(work).await?;
        let events = events.map_err(|rejection| rejection.status())?;
        let last_page = events.len() < PAGE;
        for (at, event) in events {
            cursor = at;
            if filter.accepts(&event) && out.send(Ok(render(event))).await.is_err() {
                return Ok(None);
            }
        }
        if last_page {
            return Ok(Some(cursor));
        }
    }
}

/// Returns the kind and ID shown to watchers. In the state, the IDs of assets and documents start
/// with their kind.
fn kind_and_id(event: &Event) -> (&str, &str) {
    match (event.kind, event.id.split_once('/')) {
        (ResourceKind::Asset | ResourceKind::Document, Some(named)) => named,
        (kind, _) => (kind.name(), &event.id),
    }
}

fn render(event: Event) -> WatchEvent {
    let (kind, id) = kind_and_id(&event);
    let (kind, id) = (kind.to_owned(), id.to_owned());
    let operation = if event.deleted {
        Operation::Delete
    } else {
        Operation::Put
    };
    WatchEvent {
        operation: operation.into(),
        kind,
        id,
        name: event.name,
        revision: event.revision,
        time_ms: event.time_ms,
        actor: event.actor,
    }
}

fn bookmark(revision: u64) -> WatchEvent {
    WatchEvent {
        operation: Operation::Bookmark.into(),
        revision,
        time_ms: now_ms(),
        ..WatchEvent::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documents_are_reported_under_their_kind_if_it_is_registered() {
        let event = |id: &str| Event {
            revision: 1,
            time_ms: 0,
            actor: String::new(),
            kind: ResourceKind::Document,
            environment: "DEFAULT".to_owned(),
            id: id.to_owned(),
            name: String::new(),
            deleted: false,
            live: None,
            published: None,
        };
        let filter = Filter {
            environment: "DEFAULT".to_owned(),
            kind: String::new(),
        };
        assert!(filter.accepts(&event("note/a/b")));
        assert!(!filter.accepts(&event("password/a")));
        let rendered = render(event("note/a/b"));
        assert_eq!((&*rendered.kind, &*rendered.id), ("note", "a/b"));
    }
}
