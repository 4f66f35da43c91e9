//! Removes views that no edge follows. Each costs memory on every node, and an environment has a
//! limited number.

use std::{sync::Arc, time::Duration};

use tidegate_consensus::Consensus;
use tidegate_state::{
    Reply, Txn,
    op::{Op, UnregisterView},
};
use tidegate_telemetry::clock::now_ms;
use tokio::time::{Instant, MissedTickBehavior, interval};

use crate::{edges::EdgeDirectory, elapsed_timer::ElapsedTimer, views::Views};

/// Interval at which the leader checks which views are in use.
const CHECK_INTERVAL: Duration = Duration::from_secs(10 * 60);
/// How long a view must be unused. A site may be offline for a night, and rebuilding its view is
/// expensive.
const UNUSED_MAX: Duration = Duration::from_secs(24 * 60 * 60);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Retires unused views while this node is the leader, until the future is dropped.
pub(super) async fn run(consensus: Consensus, views: Arc<Views>, edges: Arc<EdgeDirectory>) {
    let mut unused = ElapsedTimer::default();
    let mut ticker = interval(CHECK_INTERVAL);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticker.tick().await;
        if !consensus.status().is_leader {
            unused = ElapsedTimer::default();
            continue;
        }
        // An unreachable node may serve edges of any view.
        let Some(used) = edges.views_in_use().await else {
            continue;
        };
        let all = views.ids().into_iter();
        let unused_now = all.filter(|view_id| !used.contains(view_id));
        for view_id in unused.observe(unused_now, UNUSED_MAX, Instant::now()) {
            retire(&consensus, view_id).await;
        }
    }
}

/// Removes a view. An edge that connects for it at the same moment registers it again.
async fn retire(consensus: &Consensus, view_id: String) {
    let op = UnregisterView {
        view_id: view_id.clone(),
    };
    let txn = Txn {
        // The view may be registered and removed again, so never reuse a key.
        idempotency_key: uuid::Uuid::new_v4().to_string(),
        actor: "sync".to_owned(),
        time_ms: now_ms(),
        ops: vec![Op::from(op)],
        ..Txn::default()
    };
    match consensus.propose(txn, PROPOSE_TIMEOUT).await {
        Ok(Reply::Done { .. }) => tracing::info!(view_id, "removed unused view"),
        Ok(reply) => tracing::debug!(view_id, ?reply, "view not removed"),
        Err(error) => {
            let error = &error as &dyn std::error::Error;
            tracing::warn!(view_id, error, "view not removed; will retry");
        }
    }
}
