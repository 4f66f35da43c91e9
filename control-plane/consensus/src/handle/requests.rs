//! Proposals and linearizable reads.
//!
//! The futures are boxed: otherwise the compiler walks openraft's types again for every caller, to prove them `Send`.

use std::time::Duration;

use futures::future::BoxFuture;
use tidegate_state::{Reply, Txn};
use tokio::{sync::oneshot, time::Instant};

use super::node::{Consensus, NodeState};
use crate::{
    attempt::with_deadline,
    error::{ProposeError, ReadError},
    leadership::Leadership,
    propose,
};

impl Consensus {
    /// Commits a transaction through the leader and returns its reply.
    ///
    /// Retries across leader changes with one idempotency key, so it applies at most once. A reply
    /// of `Conflict` or `Rejected` means that nothing was written.
    ///
    /// # Errors
    /// [`ProposeError::Timeout`] leaves the outcome unknown; a retry with the same key is safe.
    pub fn propose(
        &self,
        mut txn: Txn,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<Reply, ProposeError>> {
        Box::pin(async move {
            if txn.idempotency_key.is_empty() {
                txn.idempotency_key = uuid::Uuid::new_v4().to_string();
            }
            let deadline = Instant::now() + timeout;
            let NodeState {
                raft,
                forwarder,
                reserve,
                ..
            } = &*self.shared;
            propose::propose_with_retry(raft, reserve, forwarder, || self.status(), &txn, deadline)
                .await
        })
    }

    /// Returns the current leadership once this node has applied everything acknowledged under it
    /// before the call.
    ///
    /// A decision based on that state is valid only if proposed with [`Consensus::propose_under`].
    /// Returns `None` if there is no established leader or it does not respond in time.
    pub fn leadership(&self, timeout: Duration) -> BoxFuture<'_, Option<Leadership>> {
        Box::pin(async move {
            let own = Leadership::local(&self.shared.raft);
            if own.is_some() {
                return own;
            }
            let deadline = Instant::now() + timeout;
            let (sender, receiver) = oneshot::channel();
            self.shared.writers.send(sender).await.ok()?;
            let (leadership, index) = with_deadline(deadline, receiver).await?.ok()?;
            self.applied(index, deadline).await.ok()?;
            Some(leadership)
        })
    }

    /// Commits a transaction if `leadership` is still current, and returns its reply.
    ///
    /// `None` means that leadership changed and nothing was written. A linearizable read must
    /// precede any new proposal.
    ///
    /// # Errors
    /// As [`Consensus::propose`], but with a single attempt: [`ProposeError::Timeout`] may be
    /// returned well before `timeout`.
    pub fn propose_under<'a>(
        &'a self,
        leadership: Leadership,
        txn: &'a Txn,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<Option<Reply>, ProposeError>> {
        Box::pin(async move {
            let NodeState {
                raft,
                forwarder,
                reserve,
                ..
            } = &*self.shared;
            let deadline = Instant::now() + timeout;
            propose::under(leadership, raft, reserve, forwarder, txn, deadline).await
        })
    }

    /// Returns once this node has applied everything that was committed anywhere before the call, with that index.
    ///
    /// Works on every node. Cancelling it has no effect on other readers.
    ///
    /// # Errors
    /// Fails if no leader can confirm in time, or the node is stopping.
    pub fn read_index(&self, timeout: Duration) -> BoxFuture<'_, Result<u64, ReadError>> {
        Box::pin(async move {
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
            let index = match with_deadline(deadline, confirmed).await {
                Some(confirmed) => confirmed?,
                // Whatever this node assumes, a leader without a quorum does not count.
                None => return Err(ReadError::NoLeader),
            };
            self.applied(index, deadline).await.map(|()| index)
        })
    }

    /// Returns once this node has applied the entry at `index`.
    ///
    /// # Errors
    /// Fails if it has not by the deadline, or is stopping.
    pub async fn applied(&self, index: u64, deadline: Instant) -> Result<(), ReadError> {
        let mut applied = self.shared.applied.clone();
        match with_deadline(deadline, applied.wait_for(|applied| *applied >= index)).await {
            Some(Ok(_)) => Ok(()),
            Some(Err(_stopped)) => Err(ReadError::Shutdown),
            None => Err(ReadError::Timeout),
        }
    }
}
