//! The one thread that writes the state.
//!
//! RocksDB allocates its write buffers with `malloc` on the writing thread, and glibc keeps freed memory in that thread's
//! arena. If the threads of a pool took turns, each arena would in time grow towards the size of all buffers.

use std::{
    io,
    sync::{Mutex, PoisonError},
    thread::{self, JoinHandle},
};

use tidegate_telemetry::tasks::blocking;
use tokio::{
    runtime::{Handle, RuntimeFlavor},
    sync::{mpsc, oneshot},
};

type Job = Box<dyn FnOnce() + Send>;

/// Starts with its first job. Dropping it waits for the running job, which therefore must not own it.
#[derive(Debug, Default)]
pub(crate) struct ApplyThread(Mutex<Option<(mpsc::Sender<Job>, JoinHandle<()>)>>);

impl ApplyThread {
    /// Runs `work` on the thread. Fails if the thread cannot start, or if a job has panicked.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> io::Result<T> {
        // The paused clock of a simulation or a test would not wait for another thread.
        if Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread {
            return blocking(work).await.map_err(io::Error::other);
        }
        let (jobs, (sender, result)) = (self.jobs()?, oneshot::channel());
        // A job that cannot be sent is dropped with its sender, which fails the result.
        drop(jobs.send(Box::new(move || drop(sender.send(work())))).await);
        result
            .await
            .map_err(|_dropped| io::Error::other("applying panicked"))
    }

    fn jobs(&self) -> io::Result<mpsc::Sender<Job>> {
        let mut running = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((jobs, _)) = &*running {
            return Ok(jobs.clone());
        }
        let (jobs, mut queue) = mpsc::channel::<Job>(1);
        let work = move || {
            while let Some(job) = queue.blocking_recv() {
                job();
            }
        };
        let thread = thread::Builder::new()
            .name("raft-apply".to_owned())
            .spawn(work)?;
        *running = Some((jobs.clone(), thread));
        Ok(jobs)
    }
}

impl Drop for ApplyThread {
    fn drop(&mut self) {
        let running = self.0.get_mut().unwrap_or_else(PoisonError::into_inner);
        if let Some((jobs, thread)) = running.take() {
            drop(jobs);
            // `run` has reported a panic.
            drop(thread.join());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn jobs_share_one_thread_until_one_panics() {
        let (apply, id) = (ApplyThread::default(), || thread::current().id());
        let (first, second) = tokio::try_join!(apply.run(id), apply.run(id)).unwrap();
        assert!(first == second && first != id());
        assert!(apply.run::<()>(|| panic!("on purpose")).await.is_err());
        assert!(apply.run(id).await.is_err());
    }
}
