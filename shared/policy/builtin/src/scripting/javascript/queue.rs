//! Schedules the runs of a script. Short runs that wait at the same time go to a process as one batch, because waking the
//! process and the worker for each would cost more than the run.
//!
//! Every run still has a job of its own in the thread pool, which applies the limits and the order of turns. A run that a
//! batch does not complete is requeued alone, and cannot be shed. The process splits a batch in which a run takes long, so only
//! a crash repeats runs. That is safe, because a run has no effect until its changes are applied.

use std::{
    collections::{BTreeMap, VecDeque},
    iter,
    mem::DropGuard,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
};

use futures::{
    channel::oneshot,
    future::{Either, select},
};
use parking_lot::Mutex;
use tidegate_policy::{Admission, CostEstimate, Services};

use super::{
    changes::Changes,
    http_client::Call,
    input::Input,
    protocol::{RunOutcome, RunResponse},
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
    reply: oneshot::Sender<Reply>,
}

/// What became of a waiting run. One that its batch did not complete gets no reply.
#[derive(Debug)]
enum Reply {
    Completed(RunResult),
    NeedsNewEngine,
    /// The script turned out to be slow before a batch took the run.
    Moved,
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
        let (mut admission, mut engine) = (Admission::New, EngineKind::Kept);
        if script.is_reusable && effort() == CostEstimate::Small {
            let position = self.next_position.fetch_add(1, Relaxed);
            let key = (Arc::clone(services.shares.api()), position);
            let (input, (reply, received)) = (input(), oneshot::channel());
            self.waiting
                .lock()
                .insert(key.clone(), WaitingRun { input, reply });
            // A run that is shed or cancelled leaves the queue.
            let _waiting = DropGuard::new(key.clone(), |key| drop(self.take(&key)));
            let (queue, runner) = (Arc::clone(self), Runner::new(services));
            let work = move || queue.run_batch(&key, &runner);
            let job = pin!(services.run_script(script.id, CostEstimate::Small, admission, work));
            // The job may still be waiting for another run when the reply arrives.
            let reply = match select(job, received).await {
                Either::Left((ended, received)) => {
                    ended?;
                    received.await
                }
                Either::Right((reply, _)) => reply,
            };
            match reply {
                Ok(Reply::Completed(result)) => return result,
                Ok(Reply::NeedsNewEngine) => {
                    (admission, engine) = (Admission::Requeued, EngineKind::New);
                }
                Ok(Reply::Moved) => {}
                Err(oneshot::Canceled) => admission = Admission::Requeued,
            }
        }
        loop {
            let (queue, runner) = (Arc::clone(self), Runner::new(services));
            let (input, effort) = (input(), effort());
            // A script can turn out to be slow while this run waits among those of fast scripts.
            let work = move || {
                (queue.script.effort(&*runner.clock) <= effort).then(|| match engine {
                    EngineKind::Kept => runner.run(&queue.script, &input).and_then(parse),
                    EngineKind::New => runner
                        .run_in_new_engine(&queue.script, &input)
                        .and_then(parse),
                })
            };
            if let Some(result) = services
                .run_script(script.id, effort, admission, work)
                .await?
            {
                return result;
            }
        }
    }

    /// Does the run of `key` and some later ones, unless an earlier batch has taken it. It blocks the thread.
    fn run_batch(&self, key: &RunKey, runner: &Runner) {
        let script = &self.script;
        let Some(first) = self.take(key) else {
            return;
        };
        let mut senders = VecDeque::from([first.reply]);
        if script.effort(&*runner.clock) != CostEstimate::Small {
            return send_replies(&mut senders, [Reply::Moved]);
        }
        let later = iter::from_fn(|| {
            let run = self.take_after(key)?;
            senders.push_back(run.reply);
            Some(run.input)
        });
        let later = later.take(self.batch_size.load(Relaxed) - 1);
        let request = Runner::encode(EngineKind::Kept, script, &first.input, later);
        let is_alone = senders.len() == 1;
        let to_reply = |run: RunResponse| {
            let outcome = match run.outcome.transpose() {
                Some(outcome) => outcome.map_err(RunError::Script),
                None if is_alone => runner.run_in_new_engine(script, &first.input),
                None => return Reply::NeedsNewEngine,
            };
            Reply::Completed(outcome.and_then(parse))
        };
        let on_split = |finished: Vec<RunResponse>| {
            send_replies(&mut senders, finished.into_iter().map(to_reply));
            senders.truncate(1);
        };
        let response = request.and_then(|request| runner.send(script, &request, on_split));
        match response {
            Ok(response) => {
                self.batch_size.store(response.next_batch_size(), Relaxed);
                send_replies(&mut senders, response.runs.into_iter().map(to_reply));
            }
            Err(error) if senders.len() == 1 => {
                send_replies(&mut senders, [Reply::Completed(Err(error))]);
            }
            // Any of the runs may have crashed the process, and only that one must fail.
            Err(_) => {}
        }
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

/// Removes one of the first senders for each reply.
fn send_replies(
    senders: &mut VecDeque<oneshot::Sender<Reply>>,
    replies: impl IntoIterator<Item = Reply>,
) {
    for reply in replies {
        if let Some(sender) = senders.pop_front() {
            // It fails only if the request was cancelled.
            let _ = sender.send(reply);
        }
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
