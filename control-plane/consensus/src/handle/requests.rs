//! Proposals and linearizable reads.

use std::time::Duration;

use tidegate_state::{Reply, Txn};
use tokio::{sync::oneshot, time::Instant};

use super::node::{Consensus, Shared};
use crate::{
    error::{ProposeError, ReadError},
    leadership::Leadership,
    propose::{self, before},
};

impl Consensus {
    /// Commits a transaction, on whichever node leads, and gives its reply.
    ///
    /// Retries through changes of leadership under one idempotency key, so it happens at most once. A reply of
    /// `Conflict` or `Rejected` means that nothing was written.
    ///
    /// # Errors
    /// [`ProposeError::Timeout`] leaves the outcome unknown; a retry with the same key is safe.
    pub async fn propose(&self, mut txn: Txn, timeout: Duration) -> Result<Reply, ProposeError> {
        if txn.idempotency_key.is_empty() {
            txn.idempotency_key = uuid::Uuid::new_v4().to_string();
        }
        let deadline = Instant::now() + timeout;
        let Shared {
            raft,
            forwarder,
            space,
            ..
        } = &*self.shared;
        propose::until_done(raft, space, forwarder, || self.status(), &txn, deadline).await
    }

    /// The present leadership, once this node has applied everything that was acknowledged under it before the call.
    ///
    /// What is decided on the state after that holds if it is proposed with [`Consensus::propose_under`], and only then.
    /// `None` if nobody leads for sure, or the leader does not answer in time.
    pub async fn leadership(&self, timeout: Duration) -> Option<Leadership> {
        let own = Leadership::of(&self.shared.raft);
        if own.is_some() {
            return own;
        }
        let deadline = Instant::now() + timeout;
        let (sender, receiver) = oneshot::channel();
        self.shared.writers.send(sender).await.ok()?;
        let (leadership, index) = before(deadline, receiver).await?.ok()?;
        self.applied(index, deadline).await.ok()?;
        Some(leadership)
    }

    /// Commits a transaction if the leader still leads as it did, and gives its reply.
    ///
    /// `None` means that it does not, and that nothing happened. Proposing again must follow a read that is linearizable.
    ///
    /// # Errors
    /// As [`Consensus::propose`], but it is tried once: [`ProposeError::Timeout`] may come long before the time is up.
    pub async fn propose_under(
        &self,
        leadership: Leadership,
        txn: &Txn,
        timeout: Duration,
    ) -> Result<Option<Reply>, ProposeError> {
        let Shared {
            raft,
            forwarder,
            space,
            ..
        } = &*self.shared;
        let deadline = Instant::now() + timeout;
        propose::under(leadership, raft, space, forwarder, txn, deadline).await
    }

    /// Returns once this node has applied everything that was committed anywhere before the call, with that index.
    ///
    /// Works on every node. Cancelling it has no effect on other readers.
    ///
    /// # Errors
    /// Fails if no leader can confirm in time, or the node is stopping.
    pub async fn read_index(&self, timeout: Duration) -> Result<u64, ReadError> {
        let deadline = Instant::now() + timeout;
        let (sender, receiver) = oneshot::channel();
        let confirmed = async {
            self.shared
                .readers
                .send(sender)
                .await
                .map_err(|_stopped| ReadError::Shutdown)?;
            receiver.await.map_err(|_stopped| ReadError::Shutdown)?
        };
        let index = match before(deadline, confirmed).await {
            Some(confirmed) => confirmed?,
            // Whatever this node believes: a leader that no majority follows is none.
            None => return Err(ReadError::NoLeader),
        };
        self.applied(index, deadline).await.map(|()| index)
    }

    /// Returns once this node has applied the entry at `index`.
    ///
    /// # Errors
    /// Fails if it has not by the deadline, or is stopping.
    pub async fn applied(&self, index: u64, deadline: Instant) -> Result<(), ReadError> {
        let mut applied = self.shared.applied.clone();
        match before(deadline, applied.wait_for(|applied| *applied >= index)).await {
            Some(Ok(_)) => Ok(()),
            Some(Err(_stopped)) => Err(ReadError::Shutdown),
            None => Err(ReadError::Timeout),
        }
    }
}
