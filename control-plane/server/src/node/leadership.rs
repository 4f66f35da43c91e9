//! Leadership transfer at shutdown.

use std::time::Duration;

use tidegate_consensus::Consensus;

/// Transfers leadership before shutdown, so that writes do not wait for an election.
pub(crate) async fn transfer_leadership(consensus: &Consensus, timeout: Duration) {
    let status = consensus.status();
    if !status.is_leader || status.members.len() < 2 {
        return;
    }
    match tokio::time::timeout(timeout, consensus.transfer_leader(None)).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => tracing::warn!(%error, "cannot transfer leadership"),
        Err(_elapsed) => tracing::warn!("leadership transfer timed out"),
    }
}
