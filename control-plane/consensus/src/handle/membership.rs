//! Forms the cluster, changes its members and transfers leadership.

use std::{collections::BTreeMap, time::Duration};

use openraft::{
    async_runtime::WatchReceiver as _,
    errors::{InitializeError, RaftError},
};
use tidegate_proto::raft::v1::{ClusterStamp, DismissRequest};
use tokio::time::Instant;
use tonic::Request;

use super::node::{Consensus, Shared};
use crate::{
    error::{Error, MembersError},
    members::{self, MemberChange},
    options::Member,
    peers::Lane,
    roster::Dismissal,
    transfer,
    types::PeerNode,
};

/// Time a node has to hear that it was removed.
const DISMISS_TIMEOUT: Duration = Duration::from_secs(2);
/// Time leadership may take to move.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(5);

impl Consensus {
    /// Forms a new cluster of these members; does nothing when this node belongs to one already.
    ///
    /// Exactly one node of a new cluster calls this.
    ///
    /// # Errors
    /// Fails if this node is not among the members, or consensus has stopped.
    pub async fn bootstrap(&self, members: Vec<Member>) -> Result<(), Error> {
        if self.is_initialized() {
            return Ok(());
        }
        let nodes: BTreeMap<u64, PeerNode> = members
            .into_iter()
            .map(|member| {
                let Member {
                    id,
                    raft_address,
                    grpc_address,
                } = member;
                (
                    id,
                    PeerNode {
                        raft_address,
                        grpc_address,
                    },
                )
            })
            .collect();
        match self.shared.raft.initialize(nodes).await {
            Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
            Err(RaftError::APIError(error)) => Err(Error::Form(error.to_string())),
            Err(RaftError::Fatal(fatal)) => Err(Error::Stopped(fatal.to_string())),
        }
    }

    /// True if this node belongs to a cluster.
    #[must_use]
    pub fn is_initialized(&self) -> bool {
        let metrics = self.shared.raft.metrics();
        let metrics = metrics.borrow_watched();
        metrics.last_log_index.is_some() || metrics.last_applied.is_some()
    }

    /// Moves leadership to a node, or to the most advanced other voter that is alive, and waits until it has moved.
    ///
    /// Does nothing when that node leads already.
    ///
    /// # Errors
    /// Fails if there is no leader, or nobody who can take over or does so in time.
    pub async fn transfer_leader(&self, to: Option<u64>) -> Result<(), Error> {
        let Shared {
            raft,
            peers,
            status,
            ..
        } = &*self.shared;
        let deadline = Instant::now() + TRANSFER_TIMEOUT;
        transfer::until_moved(raft, peers, status.clone(), to, deadline).await
    }

    /// Changes who is a member, on whichever node leads.
    ///
    /// # Errors
    /// [`MembersError::Refused`] says what stands in the way; [`MembersError::Unknown`] leaves the outcome open.
    pub async fn change_members(
        &self,
        change: &MemberChange,
        timeout: Duration,
    ) -> Result<(), MembersError> {
        let Shared {
            raft, peers, tasks, ..
        } = &*self.shared;
        let deadline = Instant::now() + timeout;
        members::until_done(raft, peers, tasks, || self.status(), change, deadline).await
    }

    /// Tells a node that was removed to stop. One that is not reached learns it when it comes back.
    ///
    /// # Errors
    /// Fails if the node does not answer in time.
    pub async fn tell_removed(&self, node: &Member) -> Result<(), Error> {
        let Shared { peers, .. } = &*self.shared;
        let mut client = peers.client(Lane::Request, node.id, &node.raft_address)?;
        let mut request = Request::new(DismissRequest {
            stamp: peers.stamp_for(node.id),
        });
        request.set_timeout(DISMISS_TIMEOUT);
        match client.dismiss(request).await {
            Ok(_) => Ok(()),
            Err(status) => Err(Error::Unreached(status.to_string())),
        }
    }

    /// Judges the sender of a message that reaches the raft port and is not for consensus: nodes that were removed or
    /// left behind are refused there, too.
    ///
    /// # Errors
    /// What the sender is to be told.
    pub fn admit(&self, stamp: &ClusterStamp) -> Result<(), tonic::Status> {
        let is_member = |node| self.status().members.iter().any(|member| member.id == node);
        self.shared.peers.admit(stamp, is_member)
    }

    /// Notes that this node has no part in its cluster any more.
    pub fn dismiss(&self, dismissal: Dismissal) {
        self.shared.peers.dismiss(dismissal);
    }

    /// Why this node has no part in its cluster any more; `None` while it has.
    #[must_use]
    pub fn dismissal(&self) -> Option<Dismissal> {
        *self.shared.peers.dismissal().borrow()
    }

    /// Returns when this node has no part in its cluster any more, with the reason. It should stop then.
    pub async fn dismissed(&self) -> Dismissal {
        let mut dismissal = self.shared.peers.dismissal();
        loop {
            if let Some(dismissal) = *dismissal.borrow_and_update() {
                return dismissal;
            }
            if dismissal.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }
}
