//! Continuous background requests, to detect failures during an operation.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread,
    time::Duration,
};

use crate::http::get;

/// Pause between two requests, so that the traffic leaves the cores to the operation.
const PAUSE: Duration = Duration::from_millis(10);

/// Sends requests until it is finished or dropped, and counts the failures.
#[derive(Debug)]
pub struct Traffic {
    stop: Arc<AtomicBool>,
    sent: Arc<AtomicU64>,
    failed: Arc<AtomicU64>,
    thread: Option<thread::JoinHandle<()>>,
}

impl Traffic {
    /// Starts requesting `path` from `edge`.
    #[must_use]
    pub fn start(edge: SocketAddr, path: &'static str) -> Self {
        Self::with_pause(edge, path, PAUSE)
    }

    /// As [`Traffic::start`], with another pause between requests.
    #[must_use]
    pub fn with_pause(edge: SocketAddr, path: &'static str, pause: Duration) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let (sent, failed) = (Arc::new(AtomicU64::new(0)), Arc::new(AtomicU64::new(0)));
        let (ends, sends, fails) = (Arc::clone(&stop), Arc::clone(&sent), Arc::clone(&failed));
        let thread = thread::spawn(move || {
            while !ends.load(Ordering::Relaxed) {
                sends.fetch_add(1, Ordering::Relaxed);
                if !get(edge, path).is_ok_and(|response| response.status == 200) {
                    fails.fetch_add(1, Ordering::Relaxed);
                }
                thread::sleep(pause);
            }
        });
        Self {
            stop,
            sent,
            failed,
            thread: Some(thread),
        }
    }

    /// Stops and returns the numbers of sent and failed requests.
    pub fn finish(mut self) -> (u64, u64) {
        self.join();
        (
            self.sent.load(Ordering::Relaxed),
            self.failed.load(Ordering::Relaxed),
        )
    }

    fn join(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

impl Drop for Traffic {
    fn drop(&mut self) {
        self.join();
    }
}
