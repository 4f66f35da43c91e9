//! The watch service. Events are read from storage, so a slow or resuming watcher misses none; the
//! live feed is only a wake-up signal.

mod service;
mod stream;

pub use self::service::WatchService;
