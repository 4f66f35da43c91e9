//! The state as handlers see it: linearizable reads, and writes that are decided on what was read.

use std::sync::Arc;

use bytes::Bytes;
use tidegate_consensus::{Consensus, ProposeError};
use tidegate_state::{Op, Precondition, Reply, ResourceKind, StateReader, Txn, query};
use tidegate_telemetry::clock::now_ms;
use tokio::{sync::Semaphore, time::timeout_at};

use super::{Call, Fault, Intent, turns::Turns};

/// Times a write is decided anew because what it had read changed meanwhile. Each time another one got through, and those
/// of this node take turns.
const ATTEMPTS_MAX: u32 = 32;
/// Reads at a time that may take long. More would only wait for the same cores, each on a thread with memory of its own.
const READS_MAX: usize = 16;

/// What a write wants to happen, and which revisions it relies on.
#[derive(Debug, Default)]
pub(crate) struct Decision {
    pub preconditions: Vec<Precondition>,
    /// Nothing to do when empty: the state already is as wanted.
    pub ops: Vec<Op>,
    /// What the client is told of the decision. Kept with the write, for a call that is repeated.
    pub answer: Bytes,
}

impl Decision {
    /// Relies on a resource of an environment being at `revision` (0: not existing).
    pub(crate) fn relies_on(
        &mut self,
        kind: ResourceKind,
        environment: &str,
        id: &str,
        revision: u64,
    ) {
        self.preconditions.push(Precondition {
            kind,
            environment: environment.to_owned(),
            id: id.to_owned(),
            revision,
        });
    }
}

/// A write that is durable.
#[derive(Debug, Clone, Default)]
pub(crate) struct Committed {
    /// Log index of the write; 0 when there was nothing to do.
    pub revision: u64,
    /// Deployment numbers given, in order of the `Deploy` operations.
    pub numbers: Vec<u64>,
    /// The answer of the decision that was written.
    pub answer: Bytes,
}

impl Committed {
    /// An answer that is a text.
    pub(crate) fn told(&self) -> String {
        String::from_utf8_lossy(&self.answer).into_owned()
    }
}

/// Reads and writes of one node; clones share everything.
#[derive(Clone)]
pub(crate) struct Store {
    consensus: Consensus,
    shared: Arc<Shared>,
    /// Whether all work is so short that it is done where it is asked for.
    is_brief: bool,
}

/// What all calls of a node share.
struct Shared {
    turns: Turns,
    reads: Arc<Semaphore>,
}

impl std::fmt::Debug for Store {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Store").finish_non_exhaustive()
    }
}

impl Store {
    pub(crate) fn new(consensus: Consensus) -> Self {
        let shared = Shared {
            turns: Turns::default(),
            reads: Arc::new(Semaphore::new(READS_MAX)),
        };
        Self {
            consensus,
            shared: Arc::new(shared),
            is_brief: false,
        }
    }

    /// The same store, for work that finds a few small records by their keys: to hand that to another thread would cost more
    /// than to do it.
    pub(crate) fn brief(&self) -> Self {
        Self {
            is_brief: true,
            ..self.clone()
        }
    }

    pub(crate) fn consensus(&self) -> &Consensus {
        &self.consensus
    }

    /// Runs `work` on a consistent view that holds every write acknowledged before the call.
    pub(crate) async fn read<T, F>(&self, call: &Call, work: F) -> Result<T, Fault>
    where
        T: Send + 'static,
        F: FnOnce(&dyn StateReader) -> Result<T, Fault> + Send + 'static,
    {
        self.consensus.read_index(call.deadline.left()).await?;
        self.read_local(call, work).await
    }

    /// Like [`Store::read`], and gives `work` the revision of the view: a watcher that starts there misses no change.
    pub(crate) async fn read_with_revision<T, F>(&self, call: &Call, work: F) -> Result<T, Fault>
    where
        T: Send + 'static,
        F: FnOnce(&dyn StateReader, u64) -> Result<T, Fault> + Send + 'static,
    {
        self.consensus.read_index(call.deadline.left()).await?;
        let state = self.consensus.state();
        let read = aside(&self.shared.reads, move || {
            let view = state.snapshot();
            let applied = view.applied();
            let applied = applied.map_err(|error| Fault::Internal(error.to_string()))?;
            work(&view, applied.map_or(0, |mark| mark.index))
        });
        let read = timeout_at(call.deadline.at(), read).await;
        read.map_err(|_elapsed| Fault::Deadline)?
    }

    /// Returns the revision that this node has applied, which may be behind the leader.
    pub(crate) fn local_revision(&self) -> u64 {
        self.consensus.status().applied
    }

    /// Runs `work` on a view that holds at least the write `committed`.
    pub(crate) async fn read_after<T, F>(
        &self,
        call: &Call,
        committed: &Committed,
        work: F,
    ) -> Result<T, Fault>
    where
        T: Send + 'static,
        F: FnOnce(&dyn StateReader) -> Result<T, Fault> + Send + 'static,
    {
        // The write may have been applied by a leader that is ahead of this node.
        let applied = self
            .consensus
            .applied(committed.revision, call.deadline.at());
        applied.await?;
        self.read_local(call, work).await
    }

    /// Runs `work` on what this node has applied, which may be behind the leader.
    pub(crate) async fn read_local<T, F>(&self, call: &Call, work: F) -> Result<T, Fault>
    where
        T: Send + 'static,
        F: FnOnce(&dyn StateReader) -> Result<T, Fault> + Send + 'static,
    {
        timeout_at(call.deadline.at(), self.read_unbounded(work))
            .await
            .map_err(|_elapsed| Fault::Deadline)?
    }

    /// Like [`Store::read_local`], for streams that outlive any deadline.
    pub(crate) async fn read_unbounded<T, F>(&self, work: F) -> Result<T, Fault>
    where
        T: Send + 'static,
        F: FnOnce(&dyn StateReader) -> Result<T, Fault> + Send + 'static,
    {
        if self.is_brief {
            return work(&self.consensus.state().snapshot());
        }
        let state = self.consensus.state();
        aside(&self.shared.reads, move || work(&state.snapshot())).await
    }

    /// Decides on a fresh view, proposes the decision, and decides again if what it relied on has
    /// changed meanwhile.
    ///
    /// A call that is repeated gets the outcome and the answer it had. It is not decided again: what it
    /// did may stand in its way (an API that was deleted is not there to be deleted), and so may what
    /// others did since.
    pub(crate) async fn write<F>(
        &self,
        call: &Call,
        intent: &Intent,
        decide: F,
    ) -> Result<Committed, Fault>
    where
        F: Fn(&dyn StateReader) -> Result<Decision, Fault> + Send + Sync + 'static,
    {
        let decide = Arc::new(decide);
        let mut turn = None;
        for attempt in 0..ATTEMPTS_MAX {
            let asked = Arc::new(transaction(call, intent, attempt));
            let tried = match self.write_led(call, &asked, &decide).await? {
                Led::Tried(tried) => tried,
                Led::Nothing => self.write_anywhere(call, &asked, &decide).await?,
                Led::Unknown => {
                    let tried = self.write_anywhere(call, &asked, &decide).await;
                    tried.map_err(Fault::leaving_open)?
                }
            };
            match tried {
                Tried::Done(committed) => return Ok(committed),
                Tried::Conflict(lost) => {
                    let waiting = self.shared.turns.wait(turn.take(), &lost);
                    let waited = timeout_at(call.deadline.at(), waiting).await;
                    turn = Some(waited.map_err(|_elapsed| Fault::Contention)?);
                }
            }
        }
        Err(Fault::Contention)
    }

    /// Writes without asking a quorum first: a decision on what the leader has applied holds if it is committed under the same
    /// leadership.
    async fn write_led<F>(
        &self,
        call: &Call,
        asked: &Arc<Txn>,
        decide: &Arc<F>,
    ) -> Result<Led, Fault>
    where
        F: Fn(&dyn StateReader) -> Result<Decision, Fault> + Send + Sync + 'static,
    {
        let Some(leadership) = self.consensus.leadership(call.deadline.left()).await else {
            return Ok(Led::Nothing);
        };
        let decided = self.read_local(call, next(asked, decide)).await;
        let Ok(Next::Propose(decision)) = decided else {
            return Ok(Led::Nothing);
        };
        if decision.ops.is_empty() {
            return Ok(Led::Nothing);
        }
        let txn = decided_on(asked, decision);
        let left = call.deadline.left();
        match self.consensus.propose_under(leadership, &txn, left).await {
            Ok(Some(reply)) => Ok(Led::Tried(settled(reply)?)),
            Ok(None) => Ok(Led::Nothing),
            Err(ProposeError::Timeout) => Ok(Led::Unknown),
            Err(error) => Err(error.into()),
        }
    }

    /// Decides on what was acknowledged before the call, and proposes to whoever leads.
    async fn write_anywhere<F>(
        &self,
        call: &Call,
        asked: &Arc<Txn>,
        decide: &Arc<F>,
    ) -> Result<Tried, Fault>
    where
        F: Fn(&dyn StateReader) -> Result<Decision, Fault> + Send + Sync + 'static,
    {
        match self.read(call, next(asked, decide)).await? {
            Next::Propose(decision) if decision.ops.is_empty() => Ok(Tried::Done(Committed {
                answer: decision.answer,
                ..Committed::default()
            })),
            Next::Propose(decision) => {
                let txn = decided_on(asked, decision);
                let reply = self.consensus.propose(txn, call.deadline.left()).await?;
                settled(reply)
            }
            Next::Settled(tried) => Ok(tried),
        }
    }
}

/// Does work that may go to disk, away from the threads that serve connections. It keeps its place until it ends, even if
/// nobody waits for it any more.
async fn aside<T, W>(places: &Arc<Semaphore>, work: W) -> Result<T, Fault>
where
    T: Send + 'static,
    W: FnOnce() -> Result<T, Fault> + Send + 'static,
{
    let place = Arc::clone(places).acquire_owned().await;
    let place = place.map_err(|_closed| Fault::Shutdown)?;
    let working = move || {
        let _place = place;
        work()
    };
    tokio::task::spawn_blocking(working)
        .await
        .map_err(|panicked| Fault::Internal(format!("read failed: {panicked}")))?
}

/// What came of a write under one leadership.
enum Led {
    Tried(Tried),
    /// Nobody leads for sure, or not any more, or there is nothing to commit that would prove it.
    Nothing,
    /// It may have been written, or will be.
    Unknown,
}

/// What one attempt of a write comes to before anything is proposed.
enum Next {
    Propose(Decision),
    /// The same call was made before, and this is how its attempt ended.
    Settled(Tried),
}

/// How one attempt of a write ended.
enum Tried {
    Done(Committed),
    /// What it relied on had changed: this resource.
    Conflict((ResourceKind, String, String)),
}

/// Finds out what is to be done: nothing if the call was made before, else what `decide` says.
fn next<F>(
    asked: &Arc<Txn>,
    decide: &Arc<F>,
) -> impl FnOnce(&dyn StateReader) -> Result<Next, Fault> + Send + use<F>
where
    F: Fn(&dyn StateReader) -> Result<Decision, Fault> + Send + Sync + 'static,
{
    let (asked, decide) = (Arc::clone(asked), Arc::clone(decide));
    move |state| match query::recorded_reply(state, &asked)? {
        None => Ok(Next::Propose(decide(state)?)),
        Some(reply) => Ok(Next::Settled(settled(reply)?)),
    }
}

fn decided_on(asked: &Txn, decision: Decision) -> Txn {
    Txn {
        preconditions: decision.preconditions,
        ops: decision.ops,
        answer: decision.answer,
        ..asked.clone()
    }
}

/// What a reply says about the attempt that it answers.
fn settled(reply: Reply) -> Result<Tried, Fault> {
    match reply {
        Reply::Done {
            revision,
            numbers,
            answer,
            ..
        } => Ok(Tried::Done(Committed {
            revision,
            numbers,
            answer,
        })),
        Reply::Rejected {
            code,
            message,
            path,
        } => Err(Fault::rejected(&code, &message, &path)),
        Reply::Conflict {
            kind,
            environment,
            id,
            ..
        } => Ok(Tried::Conflict((kind, environment, id))),
    }
}

/// The transaction of one attempt, without what is decided.
fn transaction(call: &Call, intent: &Intent, attempt: u32) -> Txn {
    Txn {
        idempotency_key: attempt_key(&intent.key, attempt),
        request_digest: Bytes::copy_from_slice(&intent.digest),
        actor: call.identity.name.clone(),
        time_ms: now_ms(),
        ..Txn::default()
    }
}

/// A conflict is remembered under its key like any other reply, so each attempt has its own; a
/// repeated call walks the same chain and ends at the reply that was its own. The number stands in front, where no client
/// can write one.
fn attempt_key(key: &str, attempt: u32) -> String {
    if attempt == 0 {
        key.to_owned()
    } else {
        format!("{attempt}#{key}")
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn a_read_keeps_its_place_when_nobody_waits_for_it() {
        let places = Arc::new(Semaphore::new(1));
        let (began, begun) = oneshot::channel();
        let (end, ended) = std::sync::mpsc::channel::<()>();
        let reading = aside(&places, move || {
            let _ = began.send(());
            // Until the other side is dropped.
            let _ = ended.recv();
            Ok(())
        });
        tokio::select! {
            read = reading => panic!("{read:?}"),
            begun = begun => begun.unwrap(),
        }
        assert_eq!(places.available_permits(), 0);
        drop(end);
        let _place = places.acquire().await.unwrap();
    }

    #[test]
    fn a_write_that_may_have_happened_is_not_denied() {
        for denial in [Fault::NoLeader, Fault::DiskFull(String::new())] {
            assert!(matches!(denial.leaving_open(), Fault::Deadline));
        }
        assert!(matches!(
            Fault::Contention.leaving_open(),
            Fault::Contention
        ));
    }

    #[test]
    fn no_key_of_a_client_is_that_of_a_later_attempt() {
        let (key, similar) = ("DeployApi/token/k", "DeployApi/token/k#1");
        assert_ne!(attempt_key(key, 1), attempt_key(similar, 0));
        assert_ne!(attempt_key(key, 1), attempt_key(key, 2));
    }
}
