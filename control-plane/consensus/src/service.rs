//! What this node answers to its peers on the raft port.
//!
//! A message from another cluster is refused before consensus sees it.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use futures::{
    FutureExt as _, Stream, StreamExt as _,
    future::join_all,
    stream::{self, BoxStream},
};
use openraft::{
    Raft, async_runtime::WatchReceiver as _, raft::AppendEntriesRequest, storage::Snapshot,
};
use serde::{Serialize, de::DeserializeOwned};
use tidegate_proto::raft::v1::{self as pb, raft_service_server::RaftService, read_index_reply};
use tidegate_state::Txn;
use tidegate_storage::{SNAPSHOT_CHUNK_BYTES_MAX, SnapshotChunk, SnapshotStore};
use tidegate_telemetry::tasks::{Tasks, blocking};
use tokio::{
    sync::{Semaphore, oneshot, watch},
    time::{Instant, sleep, timeout},
};
use tonic::{Request, Response, Status, Streaming, async_trait};

use crate::{
    admission::admit,
    forward::TXNS_MAX,
    leadership::Leadership,
    members::{self, Outcome},
    peers::Peers,
    propose::{self, Attempt},
    read_index::{self, Confirmed},
    replica_check::Digests,
    roster::Dismissal,
    space::{NearlyFull, Space},
    state_machine::StateMachine,
    transfer,
    types::{SnapshotMeta, TypeConfig, Vote, decode, encode},
};

/// Longest time a forwarded proposal may keep the leader busy.
const FORWARD_TIMEOUT_MAX: Duration = Duration::from_secs(60);
/// Time to confirm leadership for a reader on another node.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// Largest Raft snapshot taken from a peer: the size limit of a node's store.
pub(crate) const SNAPSHOT_BYTES_MAX: u64 = 50 << 30;

/// A peer that sends nothing of a snapshot for this long has given up or hangs.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(10);

/// Pause before a Raft snapshot is refused for want of room: its sender would be back at once.
const NO_ROOM_PAUSE: Duration = Duration::from_secs(10);

/// The service behind [`crate::Consensus::raft_service`].
#[derive(Debug, Clone)]
pub struct RaftEndpoint {
    pub(crate) raft: Raft<TypeConfig, StateMachine>,
    /// Index up to which this node has applied the log; whoever was acknowledged stands before it.
    pub(crate) applied: watch::Receiver<u64>,
    pub(crate) peers: Peers,
    pub(crate) snapshots: SnapshotStore,
    pub(crate) incoming: Arc<Semaphore>,
    pub(crate) space: Arc<Space>,
    pub(crate) digests: Digests,
    pub(crate) tasks: Tasks,
}

impl RaftEndpoint {
    fn check(&self, stamp: Option<&pb::ClusterStamp>) -> Result<(), Status> {
        let stamp = stamp.ok_or_else(|| Status::invalid_argument("a message without a stamp"))?;
        self.peers.admit(stamp, |node| self.has_member(node))
    }

    fn has_member(&self, node: u64) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let membership = &metrics.membership_config;
        membership.get_node(&node).is_some()
    }

    /// Proposes a transaction that another node has made.
    async fn propose(&self, txn: Bytes, under: Option<Leadership>, deadline: Instant) -> Attempt {
        let admitted = match Txn::decode(&txn) {
            Ok(decoded) => admit(&decoded, txn.len()).map_err(|error| error.to_string()),
            Err(error) => Err(format!("unreadable transaction: {error}")),
        };
        if let Err(why) = admitted {
            return Attempt::Refused(why);
        }
        propose::on_this_node(&self.raft, &*self.space, txn, under, deadline).await
    }

    fn open<T: DeserializeOwned>(&self, envelope: &pb::Envelope) -> Result<T, Status> {
        self.check(envelope.stamp.as_ref())?;
        decode(&envelope.payload)
            .map_err(|error| Status::invalid_argument(format!("unreadable message: {error}")))
    }

    /// Opens a message of the leader, unless it has entries for which there is no room.
    fn open_append(
        &self,
        envelope: &pb::Envelope,
    ) -> Result<AppendEntriesRequest<TypeConfig>, Status> {
        let message: AppendEntriesRequest<TypeConfig> = self.open(envelope)?;
        // Heartbeats still come through: this node goes on reading, and the leader tries again.
        if !message.entries.is_empty() {
            self.space.check_follower(0).map_err(no_room)?;
        }
        Ok(message)
    }

    fn seal<T: Serialize>(&self, answer: &T) -> Result<Response<pb::Envelope>, Status> {
        let payload = encode(answer)
            .map_err(|error| Status::internal(format!("unsendable answer: {error}")))?;
        Ok(Response::new(pb::Envelope {
            stamp: self.peers.stamp(),
            payload: payload.into(),
        }))
    }
}

/// Consensus that cannot answer is on its way down.
fn stopped(error: impl std::fmt::Display) -> Status {
    Status::unavailable(format!("consensus does not answer: {error}"))
}

/// The sender asks again after a pause.
#[expect(clippy::needless_pass_by_value, reason = "the shape map_err asks for")]
fn no_room(full: NearlyFull) -> Status {
    Status::unavailable(full.to_string())
}

/// Tells the operator, too: only a snapshot brings this node up to the others.
async fn no_room_for_snapshot(full: NearlyFull) -> Status {
    tracing::error!(alarm = "SNAPSHOT_NO_ROOM", %full, "this node stays behind until a raft snapshot fits");
    sleep(NO_ROOM_PAUSE).await;
    no_room(full)
}

#[async_trait]
impl RaftService for RaftEndpoint {
    type ReplicateStream = BoxStream<'static, Result<pb::Envelope, Status>>;

    async fn append(
        &self,
        request: Request<pb::Envelope>,
    ) -> Result<Response<pb::Envelope>, Status> {
        let message = self.open_append(request.get_ref())?;
        self.seal(&self.raft.append_entries(message).await.map_err(stopped)?)
    }

    async fn replicate(
        &self,
        request: Request<Streaming<pb::Envelope>>,
    ) -> Result<Response<Self::ReplicateStream>, Status> {
        let (opening, sealing) = (self.clone(), self.clone());
        // A node that stops does not wait for its leader to end the stream.
        let stopping = self.tasks.cancelled().cancelled_owned();
        let envelopes = request.into_inner().take_until(stopping);
        let messages = envelopes.map(move |envelope| opening.open_append(&envelope?));
        let (messages, refusal) = until_refused(messages.boxed());
        let answers = self.raft.stream_append(messages).map(move |answer| {
            let sealed = sealing.seal(&answer.map_err(stopped)?);
            sealed.map(Response::into_inner)
        });
        Ok(Response::new(answers.chain(refusal.map(Err)).boxed()))
    }

    async fn vote(&self, request: Request<pb::Envelope>) -> Result<Response<pb::Envelope>, Status> {
        let message = self.open(request.get_ref())?;
        self.seal(&self.raft.vote(message).await.map_err(stopped)?)
    }

    async fn pre_vote(
        &self,
        request: Request<pb::Envelope>,
    ) -> Result<Response<pb::Envelope>, Status> {
        let message = self.open(request.get_ref())?;
        self.seal(&self.raft.pre_vote(message).await.map_err(stopped)?)
    }

    async fn take_over(
        &self,
        request: Request<pb::Envelope>,
    ) -> Result<Response<pb::Envelope>, Status> {
        let message = self.open(request.get_ref())?;
        self.seal(
            &self
                .raft
                .handle_transfer_leader(message)
                .await
                .map_err(stopped)?,
        )
    }

    async fn install_snapshot(
        &self,
        request: Request<Streaming<pb::SnapshotChunk>>,
    ) -> Result<Response<pb::Envelope>, Status> {
        let mut chunks = request.into_inner();
        let first = next_chunk(&mut chunks).await?;
        let first = first.ok_or_else(|| Status::invalid_argument("an empty snapshot stream"))?;
        self.check(first.stamp.as_ref())?;
        // One transfer fills the disk at most once over, and two at once would only slow each other down. The sender
        // takes this answer for a node out of reach and comes back after a pause.
        let _only = self
            .incoming
            .try_acquire()
            .map_err(|_taken| Status::unavailable("another snapshot is coming in"))?;
        let (vote, meta): (Vote, SnapshotMeta) = decode(&first.header)
            .map_err(|error| Status::invalid_argument(format!("unreadable header: {error}")))?;

        // Once as a file, and at most once more as tables.
        let needed = first.total_bytes.saturating_mul(2);
        if let Err(full) = self.space.check_follower(needed) {
            return Err(no_room_for_snapshot(full).await);
        }
        let mut incoming = self
            .snapshots
            .receive(SNAPSHOT_BYTES_MAX)
            .map_err(refused)?;
        while let Some(chunk) = next_chunk(&mut chunks).await? {
            if chunk.data.len() > SNAPSHOT_CHUNK_BYTES_MAX {
                return Err(Status::invalid_argument("a snapshot chunk over the limit"));
            }
            let hash = <[u8; 32]>::try_from(chunk.hash.as_ref())
                .map_err(|_length| Status::invalid_argument("a chunk hash has 32 bytes"))?;
            let chunk = SnapshotChunk {
                data: chunk.data,
                hash,
            };
            // Writing goes to disk; heartbeats must not wait for it.
            incoming = blocking(move || incoming.push(&chunk).map(|()| incoming))
                .await
                .map_err(stopped)?
                .map_err(refused)?;
        }
        let snapshot = blocking(move || incoming.finish())
            .await
            .map_err(stopped)?
            .map_err(refused)?;
        let installed = self
            .raft
            .install_full_snapshot(vote, Snapshot { meta, snapshot })
            .await;
        self.seal(&installed.map_err(stopped)?)
    }

    async fn forward(
        &self,
        request: Request<pb::ForwardRequest>,
    ) -> Result<Response<pb::ForwardReply>, Status> {
        let request = request.into_inner();
        self.check(request.stamp.as_ref())?;
        if request.txns.len() > TXNS_MAX {
            let why = format!("more than {TXNS_MAX} transactions in a message");
            return Err(Status::invalid_argument(why));
        }
        let timeout = Duration::from_millis(request.deadline_ms.into()).min(FORWARD_TIMEOUT_MAX);
        let deadline = Instant::now() + timeout;
        let under = Leadership::named(request.term, *self.raft.node_id());
        let txns = request.txns.into_iter();
        let attempts = join_all(txns.map(|txn| self.propose(txn, under, deadline))).await;
        let outcomes = attempts.into_iter().map(Into::into).collect();
        Ok(Response::new(pb::ForwardReply { outcomes }))
    }

    async fn read_index(
        &self,
        request: Request<pb::ReadIndexRequest>,
    ) -> Result<Response<pb::ReadIndexReply>, Status> {
        self.check(request.get_ref().stamp.as_ref())?;
        let deadline = Instant::now() + READ_TIMEOUT;
        let confirmed = match Leadership::named(request.get_ref().term, *self.raft.node_id()) {
            None => read_index::on_this_node(&self.raft, &self.peers, deadline).await,
            // Who relies on it proves the leadership by committing under it.
            under if under == Leadership::of(&self.raft) => {
                Confirmed::Index(*self.applied.borrow())
            }
            Some(_over) => Confirmed::NotLeader(None),
        };
        let kind = match confirmed {
            Confirmed::Index(index) => read_index_reply::Kind::Index(index),
            Confirmed::NotLeader(leader) => {
                read_index_reply::Kind::NotLeader(leader.unwrap_or_default())
            }
            Confirmed::Failed(why) => read_index_reply::Kind::Failed(why),
        };
        Ok(Response::new(pb::ReadIndexReply { kind: Some(kind) }))
    }

    async fn transfer_leader(
        &self,
        request: Request<pb::TransferLeaderRequest>,
    ) -> Result<Response<pb::TransferLeaderReply>, Status> {
        self.check(request.get_ref().stamp.as_ref())?;
        let to = request.get_ref().to_node;
        match transfer::on_leader(&self.raft, Some(to).filter(|to| *to != 0)).await {
            Outcome::Done => Ok(Response::new(pb::TransferLeaderReply {})),
            Outcome::NotLeader(_) => Err(Status::unavailable("this node does not lead")),
            Outcome::Refused(why) => Err(Status::failed_precondition(why)),
            Outcome::Unknown(why) => Err(stopped(why)),
        }
    }

    async fn change_members(
        &self,
        request: Request<pb::ChangeMembersRequest>,
    ) -> Result<Response<pb::ChangeMembersReply>, Status> {
        let request = request.into_inner();
        self.check(request.stamp.as_ref())?;
        let change = members::from_wire(&request)
            .ok_or_else(|| Status::invalid_argument("a change of an unknown kind"))?;
        let timeout = Duration::from_millis(request.deadline_ms.into()).min(FORWARD_TIMEOUT_MAX);
        let deadline = Instant::now() + timeout;
        let outcome = members::on_leader(&self.raft, &self.tasks, change, deadline).await;
        let kind = Some(outcome.into());
        Ok(Response::new(pb::ChangeMembersReply { kind }))
    }

    async fn compare_state(
        &self,
        request: Request<pb::CompareStateRequest>,
    ) -> Result<Response<pb::CompareStateReply>, Status> {
        self.check(request.get_ref().stamp.as_ref())?;
        let digest = self.digests.of(request.get_ref().index);
        let digest = digest.map(|digest| Bytes::copy_from_slice(&digest));
        Ok(Response::new(pb::CompareStateReply {
            digest: digest.unwrap_or_default(),
        }))
    }

    async fn dismiss(
        &self,
        request: Request<pb::DismissRequest>,
    ) -> Result<Response<pb::DismissReply>, Status> {
        self.check(request.get_ref().stamp.as_ref())?;
        self.peers.dismiss(Dismissal::Removed);
        Ok(Response::new(pb::DismissReply {}))
    }
}

/// Splits messages into those before the first that is refused, and that refusal, which is to follow their answers.
fn until_refused<T>(
    messages: impl Stream<Item = Result<T, Status>> + Unpin,
) -> (impl Stream<Item = T>, impl Stream<Item = Status>) {
    let (refuse, refusal) = oneshot::channel();
    let taken = stream::unfold((messages, refuse), |(mut messages, refuse)| async move {
        match messages.next().await? {
            Ok(message) => Some((message, (messages, refuse))),
            Err(status) => {
                // The sender may have left.
                let _ = refuse.send(status);
                None
            }
        }
    });
    (taken, refusal.map(stream::iter).flatten_stream())
}

/// The next piece of a snapshot; a stream that falls silent is an error.
async fn next_chunk(
    chunks: &mut (impl Stream<Item = Result<pb::SnapshotChunk, Status>> + Unpin),
) -> Result<Option<pb::SnapshotChunk>, Status> {
    match timeout(CHUNK_TIMEOUT, chunks.next()).await {
        Ok(chunk) => chunk.transpose(),
        Err(_elapsed) => {
            tracing::warn!("raft snapshot given up: its sender fell silent");
            Err(Status::deadline_exceeded(format!(
                "no chunk for {CHUNK_TIMEOUT:?}"
            )))
        }
    }
}

#[expect(clippy::needless_pass_by_value, reason = "the shape map_err asks for")]
fn refused(error: tidegate_storage::Error) -> Status {
    tracing::warn!(%error, "raft snapshot refused");
    Status::data_loss(error.to_string())
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    #[tokio::test]
    async fn nothing_is_taken_after_a_refused_message() {
        let messages = [Ok(1), Err(Status::unavailable("no room")), Ok(3)];
        let (taken, refusal) = until_refused(stream::iter(messages));
        assert_eq!(taken.collect::<Vec<_>>().await, [1]);
        let codes = refusal.map(|status| status.code()).collect::<Vec<_>>();
        assert_eq!(codes.await, [tonic::Code::Unavailable]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_snapshot_that_does_not_fit_is_refused_now_and_then_and_not_all_the_time() {
        let space = Space::new(1, PathBuf::new(), 0, Arc::new(|| Ok(99)));
        let begun = Instant::now();
        let refused = no_room_for_snapshot(space.check_follower(100).unwrap_err()).await;
        assert_eq!(refused.code(), tonic::Code::Unavailable);
        assert!(begun.elapsed() >= NO_ROOM_PAUSE);
    }

    #[tokio::test(start_paused = true)]
    async fn a_snapshot_stream_may_pause_but_not_fall_silent() {
        let chunk = || Ok(pb::SnapshotChunk::default());
        let slow = stream::once(async move {
            sleep(CHUNK_TIMEOUT - Duration::from_millis(1)).await;
            chunk()
        });
        let mut chunks = std::pin::pin!(slow.chain(stream::pending()));
        assert!(next_chunk(&mut chunks).await.unwrap().is_some());
        let silent = next_chunk(&mut chunks).await.unwrap_err();
        assert_eq!(silent.code(), tonic::Code::DeadlineExceeded);
    }
}
