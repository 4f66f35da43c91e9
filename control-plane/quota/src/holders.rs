//! Keeps the replicated list of the edges that hold allowances, and confirms the ownership that their permits need.

use std::{sync::Arc, time::Duration};

use tidegate_quota::EdgeId;
use tidegate_state::{QuotaHolder, Reply, Txn, op::ChangeQuotaHolders, query};
use tidegate_telemetry::clock::now_ms;
use tokio::time::sleep;

use crate::{Quotas, ownership_lease::confirm_ownership};

/// Delay between two rounds.
const ROUND_INTERVAL: Duration = Duration::from_millis(500);
/// Timeout of a confirmation, and of a write.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Runs rounds while edges request permits.
pub(crate) async fn run(quotas: Arc<Quotas>) {
    loop {
        quotas.permit_requests.requested.notified().await;
        let confirmed = confirm_ownership(quotas.consensus(), quotas.clock, TIMEOUT).await;
        let unlisted = std::mem::take(&mut *quotas.permit_requests.unlisted.lock());
        if confirmed.is_some() {
            *quotas.permit_requests.ownership.lock() = confirmed;
            let added = unlisted.into_iter().map(|(edge, tenant)| QuotaHolder {
                tenant: tenant.0,
                edge: edge.0,
            });
            let expired = quotas
                .owned_shards
                .escrow
                .expired_holders(quotas.clock.now_ms());
            let removed = expired.into_iter().map(|edge| edge.0).collect();
            quotas
                .change_holders(ChangeQuotaHolders {
                    added: added.collect(),
                    removed,
                })
                .await;
        }
        sleep(ROUND_INTERVAL).await;
    }
}

impl Quotas {
    /// Removes an edge that stops.
    pub(crate) async fn remove_holder(&self, edge: EdgeId) {
        self.permit_requests.unlisted.lock().remove(&edge);
        self.change_holders(ChangeQuotaHolders {
            added: Vec::new(),
            removed: vec![edge.0],
        })
        .await;
    }

    /// A change that fails is repeated: an edge requests its permit again, or expires.
    async fn change_holders(&self, change: ChangeQuotaHolders) {
        let listed = query::quota_owners(&self.consensus().state());
        if listed.is_ok_and(|listed| change.applied_to(&listed.holders).is_none()) {
            return;
        }
        let txn = Txn {
            actor: "quotas".to_owned(),
            time_ms: now_ms(),
            ops: vec![change.into()],
            ..Txn::default()
        };
        match self.consensus().propose(txn, TIMEOUT).await {
            Ok(Reply::Done { .. }) => {}
            Ok(reply) => {
                tracing::error!(?reply, "a change of the holders of allowances was rejected")
            }
            Err(error) => tracing::debug!(%error, "cannot change the holders of allowances"),
        }
    }
}
