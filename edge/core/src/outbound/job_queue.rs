//! The queue of a thread pool, which gives each API with jobs an equal share of the threads' time.
//!
//! Turns by job would not do that: an API whose jobs are a hundred times longer would get nearly all the time.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ahash::AHashMap;
use tidegate_policy::{Admission, JobOwner, Overloaded, ScriptId};

use super::fair_queue::FairQueue;

/// What starting a job adds to its API's time, so that threads that are free together serve different APIs.
const START_COST: Duration = Duration::from_micros(10);

/// Start-time fair queueing: the API that has had the least time goes next.
pub(super) struct JobQueue<T> {
    /// The APIs that have had jobs since the pool was last idle.
    apis: AHashMap<Arc<str>, ApiJobs<T>>,
    /// The APIs with queued jobs, by their time.
    waiting: BTreeSet<(Duration, Arc<str>)>,
    /// The time of the API that was served last. An API that had no jobs continues from here, and so saves nothing up.
    clock: Duration,
    running: usize,
}

struct ApiJobs<T> {
    time: Duration,
    jobs: FairQueue<Option<ScriptId>, T>,
}

impl<T> Default for JobQueue<T> {
    fn default() -> Self {
        Self {
            apis: AHashMap::new(),
            waiting: BTreeSet::new(),
            clock: Duration::ZERO,
            running: 0,
        }
    }
}

impl<T> JobQueue<T> {
    pub(super) fn push(&mut self, owner: JobOwner, job: T) -> Result<(), Overloaded> {
        let api = self
            .apis
            .entry(Arc::clone(&owner.api))
            .or_insert_with(|| ApiJobs {
                time: Duration::ZERO,
                jobs: FairQueue::default(),
            });
        if api.jobs.is_empty() {
            api.time = api.time.max(self.clock);
            self.waiting.insert((api.time, owner.api));
        }
        match owner.admission {
            Admission::New => api.jobs.push(owner.script, job)?,
            Admission::Requeued => api.jobs.requeue(owner.script, job),
        }
        Ok(())
    }

    /// Takes the next job with the ID of its API. Call [`JobQueue::finish`] when it ends.
    pub(super) fn pop(&mut self) -> Option<(Arc<str>, T)> {
        let (time, id) = self.waiting.first()?.clone();
        let job = self.apis.get_mut(&id)?.jobs.pop()?;
        (self.clock, self.running) = (time, self.running + 1);
        self.add_time(Arc::clone(&id), START_COST);
        Some((id, job))
    }

    pub(super) fn finish(&mut self, api: Arc<str>, elapsed: Duration) {
        self.running -= 1;
        if self.running == 0 && self.is_empty() {
            self.apis.clear();
        }
        self.add_time(api, elapsed);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    fn add_time(&mut self, id: Arc<str>, time: Duration) {
        let Some(api) = self.apis.get_mut(&id) else {
            return;
        };
        self.waiting.remove(&(api.time, Arc::clone(&id)));
        api.time += time;
        if !api.jobs.is_empty() {
            self.waiting.insert((api.time, id));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adds jobs, each of which is its duration in milliseconds and has a script of its own.
    fn push(queue: &mut JobQueue<u64>, api: &str, count: u64, millis: u64) {
        for script in 0..count {
            queue
                .push(
                    JobOwner {
                        api: api.into(),
                        script: Some(ScriptId(script)),
                        admission: Admission::New,
                    },
                    millis,
                )
                .unwrap();
        }
    }

    fn run(queue: &mut JobQueue<u64>, count: usize) -> Vec<u64> {
        let next = |_| {
            let (api, millis) = queue.pop().unwrap();
            queue.finish(api, Duration::from_millis(millis));
            millis
        };
        (0..count).map(next).collect()
    }

    #[test]
    fn short_jobs_of_one_api_do_not_wait_for_the_long_ones_of_another() {
        let mut queue = JobQueue::default();
        push(&mut queue, "costly", 60, 100);
        run(&mut queue, 8);
        push(&mut queue, "cheap", 50, 1);
        assert_eq!(run(&mut queue, 50), [1; 50]);
        run(&mut queue, 52);
        assert!(queue.is_empty() && queue.apis.is_empty());
    }

    #[test]
    fn an_api_that_comes_late_gets_half_of_the_time_and_no_more() {
        let mut queue = JobQueue::default();
        push(&mut queue, "early", 200, 10);
        run(&mut queue, 100);
        push(&mut queue, "late", 200, 5);
        let late = run(&mut queue, 90)
            .iter()
            .filter(|millis| **millis == 5)
            .count();
        assert!((58..=62).contains(&late), "{late}");
    }
}
