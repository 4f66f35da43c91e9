//! Changes as they are committed: read from the stored events, so that a slow or resuming watcher
//! misses nothing; the live feed only says when to look again.

mod service;
mod stream;

pub(crate) use self::service::WatchService;
