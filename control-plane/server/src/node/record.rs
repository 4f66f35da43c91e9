//! Keeps this node's record in the replicated state up to date, so that peers recognise it.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use tidegate_consensus::{AppliedBatch, EvictionReason};
use tidegate_control_peers::NodeContext;
use tidegate_state::{NodeRecord, ReadError, Reply, ResourceKind, Txn, code, op::PutNode, query};
use tidegate_telemetry::clock::now_ms;
use tokio::sync::broadcast::{self, error::RecvError};

/// Timeout of one proposal.
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(10);
/// Delay after a failed proposal.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Rewrites the record whenever it is out of date, until the future is dropped.
pub(crate) async fn keep(context: Arc<NodeContext>) {
    let mut events = context.consensus.events();
    loop {
        match put(&context).await {
            Ok(true) => await_change(&mut events).await,
            Ok(false) => tokio::time::sleep(RETRY_AFTER).await,
            Err(error) => {
                tracing::error!(%error, "cannot read the record of this node");
                tokio::time::sleep(RETRY_AFTER).await;
            }
        }
    }
}

/// Writes the record if needed; returns false if it must be retried.
async fn put(context: &NodeContext) -> Result<bool, ReadError> {
    let record = NodeRecord {
        id: context.node_id,
        incarnation: Bytes::copy_from_slice(&context.incarnation),
        region: context.region.clone(),
        ..NodeRecord::default()
    };
    let state = context.consensus.state();
    if query::node(&state, record.id)?.is_some_and(|known| known.value == record) {
        return Ok(true);
    }
    let txn = Txn {
        actor: format!("node {}", context.node_id),
        time_ms: now_ms(),
        ops: vec![PutNode { record }.into()],
        ..Txn::default()
    };
    match context.consensus.propose(txn, PROPOSE_TIMEOUT).await {
        Ok(Reply::Done { .. }) => Ok(true),
        Ok(Reply::Rejected { code, message, .. }) => {
            match code.as_str() {
                code::NODE_REMOVED => context.consensus.evict(EvictionReason::Removed),
                code::NODE_TAKEN => context.consensus.evict(EvictionReason::Wiped),
                // A change of the cluster record triggers a retry.
                _ => tracing::info!(message, "this node has no record yet"),
            }
            Ok(true)
        }
        Ok(Reply::Conflict { .. }) | Err(_) => Ok(false),
    }
}

/// Waits until the cluster record or a node record changes.
async fn await_change(events: &mut broadcast::Receiver<Arc<AppliedBatch>>) {
    let kinds = [ResourceKind::Node, ResourceKind::Cluster];
    loop {
        match events.recv().await {
            Ok(batch) if batch.reset => return,
            Ok(batch) if batch.events.iter().any(|event| kinds.contains(&event.kind)) => return,
            Ok(_) => {}
            Err(RecvError::Lagged(_)) => return,
            Err(RecvError::Closed) => std::future::pending().await,
        }
    }
}
