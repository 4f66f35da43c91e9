//! Converts the records of earlier releases before the node serves, so that the rest of the node reads one form.

use std::time::Duration;

use anyhow::{Context as _, bail};
use tidegate_consensus::Consensus;
use tidegate_state::{Reply, query};
use tidegate_telemetry::{clock::now_ms, service_manager};

use crate::admin::data_migration::next_transactions;

/// A cluster gets this level only when all its nodes have run the migration, and none can write the earlier forms.
const MIGRATED_LEVEL: u32 = 9;
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_AFTER: Duration = Duration::from_millis(200);

/// Returns when this node's state has no record in an earlier form. Converting one needs a majority of the voters.
///
/// The state must have the minimum feature level.
pub(super) async fn run(consensus: &Consensus) -> anyhow::Result<()> {
    while query::feature_level(&consensus.state())? < MIGRATED_LEVEL {
        let state = consensus.state().snapshot();
        let transactions = tokio::task::spawn_blocking(move || next_transactions(&state, now_ms()))
            .await?
            .context("cannot migrate the data of an earlier release")?;
        if transactions.is_empty() {
            break;
        }
        tracing::info!(
            transactions = transactions.len(),
            "migrating the data of an earlier release; this needs a majority of the nodes"
        );
        // The service manager would stop a node that waits longer than its start timeout.
        service_manager::ready("waiting for a majority of the nodes, to migrate the data");
        for transaction in transactions {
            match consensus.propose(transaction, PROPOSE_TIMEOUT).await {
                // After a conflict, the next round reads what the other write has left.
                Ok(Reply::Done { .. } | Reply::Conflict { .. }) => {}
                Ok(Reply::Rejected { message, path, .. }) => {
                    bail!("cannot migrate the data of an earlier release: {path}: {message}")
                }
                Err(error) => {
                    tracing::warn!(%error, "cannot migrate the data yet");
                    break;
                }
            }
        }
        // This node may not have applied the transactions yet.
        tokio::time::sleep(RETRY_AFTER).await;
    }
    Ok(())
}
