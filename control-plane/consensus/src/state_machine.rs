//! Applying committed entries, and Raft snapshots, behind the traits of openraft.
//!
//! Entries are applied in batches: all writes of a batch, the position of its last entry and the membership go to disk
//! together, then the replies are sent, then the events.

use std::{io, sync::Arc, time::Duration};

use futures::{Stream, StreamExt as _};
use openraft::{
    EntryPayload, OptionalSend, RaftSnapshotBuilder,
    storage::{EntryResponder, RaftStateMachine, Snapshot},
    type_config::alias::SnapshotOf,
};
use tidegate_state::{Event, Op, Overlay, ReadAhead, Txn, apply};
use tidegate_storage::{
    Commit, Error as StorageError, RaftSnapshot, SnapshotStore, StateDb, StateView, abort_process,
};
use tidegate_telemetry::tasks::blocking;
use tokio::{
    sync::{broadcast, mpsc, watch},
    time::sleep,
};

use crate::{
    admission::check_state,
    apply_thread::ApplyThread,
    disk_reserve::DiskReserve,
    error::{Error, corrupt},
    types::{
        Entry, LogId, Outcome, SnapshotMeta, StoredMembership, TypeConfig, decode, encode, mark,
    },
};

/// Maximum entries per batch, so that a long replay neither delays all replies nor fills memory.
const BATCH_ENTRIES_MAX: usize = 512;
/// Maximum transaction bytes per batch. Their writes take several times as much memory.
pub(crate) const BATCH_BYTES_MAX: usize = 4 << 20;
/// Delay before retrying a Raft snapshot that did not fit, since each attempt may fill the free
/// space in vain.
const NO_SPACE_DELAY: Duration = Duration::from_secs(300);

/// The changes of a batch of entries, in log order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AppliedBatch {
    /// Log index of the last entry of the batch.
    pub index: u64,
    /// The changes. Empty for a reset or if nothing changed.
    pub events: Vec<Event>,
    /// `true` if the whole state was replaced, so derived data must be rebuilt.
    pub reset: bool,
}

/// The result of [`commit_entries`].
pub(crate) struct Committed {
    /// One for each entry that was consumed.
    outcomes: Vec<Outcome>,
    batch: AppliedBatch,
    has_state_check: bool,
}

/// Applies and commits consecutive entries, stopping after the first state check.
pub(crate) fn commit_entries(state: &StateDb, entries: &[Entry]) -> io::Result<Committed> {
    let mut last = None;
    let mut has_state_check = false;
    // This is the only writer, so reads are stable without a snapshot.
    let reader = ReadAhead::new(state);
    let mut overlay = Overlay::new(&reader);
    let mut membership = None;
    let mut outcomes = Vec::with_capacity(entries.len());
    let mut events = Vec::with_capacity(entries.len());
    for entry in entries {
        last = Some(&entry.log_id);
        outcomes.push(match &entry.payload {
            EntryPayload::Blank => Outcome::default(),
            EntryPayload::Membership(changed) => {
                let stored = StoredMembership::new(Some(entry.log_id), changed.clone());
                membership = Some(encode(&stored).map_err(|error| corrupt("membership", &error))?);
                Outcome::default()
            }
            EntryPayload::Normal(command) => {
                let index = entry.log_id.index;
                // A quorum accepted this entry. Skipping it would make this node diverge
                // permanently.
                let txn = Txn::decode(&command.0)
                    .unwrap_or_else(|error| abort_process("decoding a log entry", &error));
                let applied = apply(&overlay, index, &txn)
                    .unwrap_or_else(|error| abort_process("applying a log entry", &error));
                has_state_check = txn.ops.iter().any(|op| matches!(op, Op::CheckState(_)));
                overlay.absorb(applied.writes);
                events.extend(applied.events);
                Outcome(applied.reply.encode().into())
            }
        });
        if has_state_check {
            break;
        }
    }
    let last = last.ok_or_else(|| io::Error::other("an empty batch"))?;
    let applied = mark(last).map_err(|error| corrupt("log id", &error))?;
    let commit = Commit {
        writes: &overlay.into_writes(),
        applied: &applied,
        membership: membership.as_deref(),
    };
    if let Err(error) = state.commit(commit) {
        abort_process("writing the state", &error);
    }
    let batch = AppliedBatch {
        index: applied.index,
        events,
        reset: false,
    };
    Ok(Committed {
        outcomes,
        batch,
        has_state_check,
    })
}

/// The replicated state of this node.
#[derive(Debug, Clone)]
pub(crate) struct StateMachine {
    state: StateDb,
    snapshots: SnapshotStore,
    events: broadcast::Sender<Arc<AppliedBatch>>,
    applied: watch::Sender<u64>,
    checks: mpsc::Sender<CheckRequest>,
    reserve: Arc<DiskReserve>,
    thread: Arc<ApplyThread>,
}

impl StateMachine {
    pub(crate) fn new(
        state: StateDb,
        snapshots: SnapshotStore,
        reserve: Arc<DiskReserve>,
        events: broadcast::Sender<Arc<AppliedBatch>>,
        applied: watch::Sender<u64>,
        checks: mpsc::Sender<CheckRequest>,
    ) -> Self {
        Self {
            state,
            snapshots,
            events,
            applied,
            checks,
            reserve,
            thread: Arc::default(),
        }
    }

    /// Rebuilds an unreadable Raft snapshot. Otherwise nodes that need it could never catch up.
    pub(crate) async fn rebuild_snapshot(&self, corruption: &StorageError) {
        tracing::error!(alarm = "SNAPSHOT_DAMAGED", %corruption, "rebuilding the corrupt raft snapshot");
        let (snapshots, headroom) = (self.snapshots.clone(), self.reserve.headroom());
        if let Ok(Err(error)) = blocking(move || snapshots.rebuild(headroom)).await {
            tracing::error!(%error, "cannot rebuild the raft snapshot");
        }
    }

    /// Builds a Raft snapshot if the state is ahead of both the log, which ends at `log_end`, and
    /// the last snapshot.
    ///
    /// A leader applies what a majority of the others has made durable, and may crash before its
    /// own log has it. Its log then resumes after the state, and followers that need the gap need a
    /// snapshot instead.
    pub(crate) async fn snapshot_if_ahead_of_log(&self, log_end: u64) -> Result<(), Error> {
        let applied = self.state.applied()?.map_or(0, |mark| mark.index);
        // An unreadable snapshot is rebuilt when it is needed.
        let last = self.snapshots.current().ok().flatten();
        let covered = last.and_then(|last| last.applied().map(|mark| mark.index));
        if applied <= log_end.max(covered.unwrap_or_default()) {
            return Ok(());
        }
        tracing::info!(
            applied,
            log_end,
            "the state is ahead of the log; building a raft snapshot"
        );
        let (snapshots, view) = (self.snapshots.clone(), self.state.snapshot());
        // May use the disk reserve: the node cannot start without this snapshot.
        let built = blocking(move || snapshots.build(&view, u64::MAX)).await;
        built.map_err(|panicked| Error::Stopped(panicked.to_string()))??;
        Ok(())
    }

    /// Calls [`commit_entries`]. If the last entry is a state check, queues that check. Runs on the [`ApplyThread`].
    fn commit(&self, entries: &[Entry]) -> io::Result<(Vec<Outcome>, AppliedBatch)> {
        let committed = commit_entries(&self.state, entries)?;
        if committed.has_state_check {
            let check = (committed.batch.index, self.state.snapshot());
            // Skip the check if the previous one is still running.
            let _ = self.checks.try_send(check);
        }
        Ok((committed.outcomes, committed.batch))
    }

    /// Notifies waiting readers and event subscribers, if any.
    ///
    /// Empty batches are sent too: a subscriber that read a state ahead of the events waits for
    /// that index.
    fn notify(&self, batch: AppliedBatch) {
        let index = batch.index;
        let _ = self.events.send(Arc::new(batch));
        self.applied.send_replace(index);
    }

    async fn apply_batch(&self, batch: Vec<EntryResponder<TypeConfig>>) -> io::Result<()> {
        let (entries, responders): (Vec<_>, Vec<_>) = batch.into_iter().unzip();
        let entries = Arc::new(entries);
        let mut responders = responders.into_iter();
        let mut from = 0;
        while from < entries.len() {
            // A job must not own its thread.
            let machine = Self {
                thread: Arc::default(),
                ..self.clone()
            };
            let rest = Arc::clone(&entries);
            let committing = move || machine.commit(rest.get(from..).unwrap_or_default());
            let (outcomes, batch) = self.thread.run(committing).await??;
            from += outcomes.len();
            self.notify(batch);
            for (outcome, responder) in outcomes.into_iter().zip(responders.by_ref()) {
                if let Some(responder) = responder {
                    responder.send(outcome);
                }
            }
        }
        Ok(())
    }

    fn describe(snapshot: RaftSnapshot) -> io::Result<SnapshotOf<TypeConfig, RaftSnapshot>> {
        let last_log_id = match snapshot.applied() {
            Some(mark) => {
                Some(decode(&mark.id).map_err(|error| corrupt("snapshot position", &error))?)
            }
            None => None,
        };
        let last_membership = match snapshot.membership() {
            Some(bytes) => decode(bytes).map_err(|error| corrupt("snapshot membership", &error))?,
            None => StoredMembership::default(),
        };
        Ok(Snapshot {
            meta: SnapshotMeta {
                last_log_id,
                last_membership,
            },
            snapshot,
        })
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = RaftSnapshot;
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), io::Error> {
        let applied = match self.state.applied()? {
            Some(mark) => {
                Some(decode(&mark.id).map_err(|error| corrupt("applied log id", &error))?)
            }
            None => None,
        };
        let membership = match self.state.membership()? {
            Some(bytes) => decode(&bytes).map_err(|error| corrupt("membership", &error))?,
            None => StoredMembership::default(),
        };
        Ok((applied, membership))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> Result<(), io::Error>
    where
        Strm: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        while let Some(entry) = entries.next().await {
            let entry = entry?;
            if let EntryPayload::Normal(command) = &entry.0.payload {
                bytes += command.0.len();
            }
            batch.push(entry);
            if batch.len() == BATCH_ENTRIES_MAX || bytes >= BATCH_BYTES_MAX {
                self.apply_batch(std::mem::take(&mut batch)).await?;
                bytes = 0;
            }
        }
        if batch.is_empty() {
            Ok(())
        } else {
            self.apply_batch(batch).await
        }
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: RaftSnapshot,
    ) -> Result<(), io::Error> {
        let described = Self::describe(snapshot)?;
        if described.meta.last_log_id != meta.last_log_id {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "the snapshot does not match its header",
            ));
        }
        let snapshots = self.snapshots.clone();
        blocking(move || snapshots.install(described.snapshot))
            .await
            .map_err(|error| io::Error::other(format!("installing panicked: {error}")))??;
        // The cluster may have moved to a newer feature level while this node was away.
        check_state(&self.state).map_err(io::Error::other)?;
        let index = meta.last_log_id.map_or(0, |log_id| log_id.index);
        self.notify(AppliedBatch {
            index,
            events: Vec::new(),
            reset: true,
        });
        Ok(())
    }

    async fn get_current_snapshot(
        &mut self,
    ) -> Result<Option<SnapshotOf<TypeConfig, RaftSnapshot>>, io::Error> {
        let current = match self.snapshots.current() {
            Err(corruption @ StorageError::Corrupt { .. }) => {
                self.rebuild_snapshot(&corruption).await;
                self.snapshots.current()
            }
            current => current,
        };
        current?.map(Self::describe).transpose()
    }
}

impl RaftSnapshotBuilder<TypeConfig> for StateMachine {
    type SnapshotData = RaftSnapshot;

    /// Waits until the disk has space. openraft treats an error here as fatal, and nodes with equal
    /// disks would all fail at the same entry. The log is not purged meanwhile.
    async fn build_snapshot(&mut self) -> Result<SnapshotOf<TypeConfig, RaftSnapshot>, io::Error> {
        // Estimate the size from the last snapshot.
        let last = self.snapshots.current().ok().flatten();
        let needed = last.map_or(Ok(0), |last| last.size())?;
        loop {
            let headroom = self.reserve.headroom();
            if headroom >= needed {
                let (snapshots, view) = (self.snapshots.clone(), self.state.snapshot());
                let built = blocking(move || snapshots.build(&view, headroom))
                    .await
                    .map_err(|error| io::Error::other(format!("building panicked: {error}")))?;
                match built {
                    Err(error) if error.is_storage_full() => {}
                    built => return Self::describe(built?),
                }
            }
            tracing::error!(
                alarm = "SNAPSHOT_NO_ROOM",
                last_mib = needed >> 20,
                room_mib = headroom >> 20,
                "not enough disk space beyond the reserve for a raft snapshot; the log grows until there is"
            );
            sleep(NO_SPACE_DELAY).await;
        }
    }
}

/// A log index and the state snapshot to hash.
pub(crate) type CheckRequest = (u64, StateView);
