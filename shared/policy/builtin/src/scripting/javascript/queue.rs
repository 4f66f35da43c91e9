//! Schedules the runs of a script. Short runs that wait at the same time go to a process as one batch, because waking the
//! process and the worker for each would cost more than the run.
//!
//! Every run still has a job of its own in the thread pool, which applies the limits and the order of turns. A run that a
//! batch does not complete is repeated alone. That is safe, because a run has no effect until its changes are applied.

use std::{
    collections::BTreeMap,
    iter,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
};

use futures::channel::oneshot;
use parking_lot::Mutex;
use tidegate_policy::{CostEstimate, Services};

use super::{
    changes::Changes,
    http_client::Call,
    input::Input,
    protocol::RunOutcome,
    runner::{EngineKind, RunError, Runner},
    script::Script,
};

/// The parsed [`RunOutcome`] of a run.
#[derive(Debug)]
pub(super) enum ScriptOutcome {
    /// With the value of the script.
    Finished(Box<Changes>, Option<String>),
    Suspended(Vec<Call>),
}

type RunResult = Result<ScriptOutcome, RunError>;

/// The API of a run, and its position in the order of arrival. APIs that share a script share no batch.
type RunKey = (Arc<str>, u64);

#[derive(Debug)]
struct WaitingRun {
    input: Box<Input>,
    /// It is dropped if the run must be repeated alone.
    result: oneshot::Sender<RunResult>,
}

/// A script, and those of its runs that a batch may take.
#[derive(Debug)]
pub(super) struct ScriptQueue {
    script: Script,
    waiting: Mutex<BTreeMap<RunKey, WaitingRun>>,
    next_position: AtomicU64,
    /// Maximum runs of the next batch; at least one.
    batch_size: AtomicUsize,
}

/// Removes a run that was shed or cancelled from its queue.
struct RemoveOnDrop<'q>(&'q ScriptQueue, RunKey);

impl Drop for RemoveOnDrop<'_> {
    fn drop(&mut self) {
        self.0.take(&self.1);
    }
}

impl ScriptQueue {
    /// `has_value` says whether the value of the script replaces a body.
    pub(super) fn new(mut script: Script, has_value: bool) -> Arc<Self> {
        script.has_value = has_value;
        Arc::new(Self {
            script,
            waiting: Mutex::default(),
            next_position: AtomicU64::new(0),
            batch_size: AtomicUsize::new(1),
        })
    }

    /// Runs the script off the worker, until it finishes or waits for HTTP calls. `input` is called for each attempt.
    pub(super) async fn run(
        self: &Arc<Self>,
        input: impl Fn() -> Box<Input>,
        services: &Services,
    ) -> RunResult {
        let script = &self.script;
        let effort = || script.effort(&*services.time_and_random);
        if script.is_reusable && effort() == CostEstimate::Small {
            let position = self.next_position.fetch_add(1, Relaxed);
            let key = (Arc::clone(services.shares.api()), position);
            let (input, (result, received)) = (input(), oneshot::channel());
            self.waiting
                .lock()
                .insert(key.clone(), WaitingRun { input, result });
            let _waiting = RemoveOnDrop(self, key.clone());
            let (queue, runner) = (Arc::clone(self), Runner::new(services));
            let work = move || queue.run_batch(&key, &runner);
            services
                .run_script(script.id, CostEstimate::Small, work)
                .await?;
            if let Ok(result) = received.await {
                return result;
            }
        }
        loop {
            let (queue, runner) = (Arc::clone(self), Runner::new(services));
            let (input, effort) = (input(), effort());
            // A script can turn out to be slow while this run waits among those of fast scripts.
            let work = move || {
                (queue.script.effort(&*runner.clock) <= effort)
                    .then(|| runner.run(&queue.script, &input).and_then(parse))
            };
            if let Some(result) = services.run_script(script.id, effort, work).await? {
                return result;
            }
        }
    }

    /// Does the run of `key` and some later ones, unless an earlier batch has taken it. It blocks the thread.
    fn run_batch(&self, key: &RunKey, runner: &Runner) {
        let script = &self.script;
        let is_fast = script.effort(&*runner.clock) == CostEstimate::Small;
        let Some(first) = self.take(key).filter(|_| is_fast) else {
            return;
        };
        let mut senders = Vec::new();
        let later = iter::from_fn(|| {
            let run = self.take_after(key)?;
            senders.push(run.result);
            Some(run.input)
        });
        let later = later.take(self.batch_size.load(Relaxed) - 1);
        let response = runner.run_batch(EngineKind::Kept, script, &first.input, later);
        // Sending fails only if the request was cancelled.
        let outcome = match response {
            Ok(response) => {
                self.batch_size.store(response.next_batch_size(), Relaxed);
                for (sender, run) in senders.into_iter().zip(response.later) {
                    if let Some(outcome) = run.outcome.transpose() {
                        let _ = sender.send(outcome.map_err(RunError::Script).and_then(parse));
                    }
                }
                match response.first.outcome.transpose() {
                    Some(outcome) => outcome.map_err(RunError::Script),
                    None => runner.run_in_new_engine(script, &first.input),
                }
            }
            Err(error) if senders.is_empty() => Err(error),
            // Any of the runs may have stopped the process, and only that one must fail.
            Err(_) => return,
        };
        let _ = first.result.send(outcome.and_then(parse));
    }

    fn take(&self, key: &RunKey) -> Option<WaitingRun> {
        self.waiting.lock().remove(key)
    }

    /// Takes the next run of the same API.
    fn take_after(&self, key: &RunKey) -> Option<WaitingRun> {
        let mut waiting = self.waiting.lock();
        let next = waiting.range::<RunKey, _>(key..).next();
        let next = next.filter(|(next, _)| next.0 == key.0)?.0.clone();
        waiting.remove(&next)
    }
}

fn parse(outcome: RunOutcome) -> RunResult {
    match outcome {
        RunOutcome::Finished(collected) => {
            let changes = Changes::parse(&collected.changes)?;
            Ok(ScriptOutcome::Finished(Box::new(changes), collected.value))
        }
        RunOutcome::Suspended(json) => Ok(ScriptOutcome::Suspended(serde_json::from_str(&json)?)),
    }
}
