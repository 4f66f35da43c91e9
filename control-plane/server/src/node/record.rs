//! Keeps the record of this node in the replicated state as it is, so that others recognise it.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use tidegate_consensus::{AppliedBatch, Dismissal};
use tidegate_control_peers::Facts;
use tidegate_state::{NodeRecord, ReadError, Reply, ResourceKind, Txn, code, op::PutNode, query};
use tidegate_telemetry::clock::now_ms;
use tokio::sync::broadcast::{self, error::RecvError};

/// Time one proposal may take; the next try follows at once.
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause after a proposal that nobody took.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Writes the record whenever it is not as it should be, until it is dropped.
pub(crate) async fn keep(facts: Arc<Facts>) {
    let mut events = facts.consensus.events();
    loop {
        match put(&facts).await {
            Ok(true) => await_change(&mut events).await,
            Ok(false) => tokio::time::sleep(RETRY_AFTER).await,
            Err(error) => {
                tracing::error!(%error, "the record of this node cannot be read");
                tokio::time::sleep(RETRY_AFTER).await;
            }
        }
    }
}

/// False if it must be tried again.
async fn put(facts: &Facts) -> Result<bool, ReadError> {
    let record = NodeRecord {
        id: facts.node_id,
        incarnation: Bytes::copy_from_slice(&facts.incarnation),
        region: facts.region.clone(),
        is_removed: false,
    };
    let state = facts.consensus.state();
    if query::node(&state, record.id)?.is_some_and(|known| known.value == record) {
        return Ok(true);
    }
    let txn = Txn {
        actor: format!("node {}", facts.node_id),
        time_ms: now_ms(),
        ops: vec![PutNode { record }.into()],
        ..Txn::default()
    };
    match facts.consensus.propose(txn, PROPOSE_TIMEOUT).await {
        Ok(Reply::Done { .. }) => Ok(true),
        Ok(Reply::Rejected { code, message, .. }) => {
            match code.as_str() {
                code::NODE_REMOVED => facts.consensus.dismiss(Dismissal::Removed),
                code::NODE_TAKEN => facts.consensus.dismiss(Dismissal::Wiped),
                // The cluster is at an older level: its record changes when the level is raised.
                _ => tracing::info!(message, "this node has no record yet"),
            }
            Ok(true)
        }
        Ok(Reply::Conflict { .. }) | Err(_) => Ok(false),
    }
}

/// Returns when the cluster or a node was changed.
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
