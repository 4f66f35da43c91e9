//! Removes views that no edge follows any more: each costs memory on every node, and an environment has only so many.

use std::{sync::Arc, time::Duration};

use tidegate_consensus::Consensus;
use tidegate_state::{
    Reply, Txn,
    op::{Op, UnregisterView},
};
use tidegate_telemetry::clock::now_ms;
use tokio::time::{Instant, MissedTickBehavior, interval};

use crate::{edges::EdgeDirectory, elapsed_timer::Overdue, views::Views};

/// How often the leader looks which views are used.
const LOOK_INTERVAL: Duration = Duration::from_secs(10 * 60);
/// How long nobody has to use a view: a site may be dark for a night, and making its view anew costs.
const UNUSED_MAX: Duration = Duration::from_secs(24 * 60 * 60);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Looks after the views while this node leads, until it is dropped.
pub(super) async fn run(consensus: Consensus, views: Arc<Views>, edges: Arc<EdgeDirectory>) {
    let mut unused = Overdue::default();
    let mut looks = interval(LOOK_INTERVAL);
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        looks.tick().await;
        if !consensus.status().is_leader {
            unused = Overdue::default();
            continue;
        }
        // A node that does not answer may serve edges of any view.
        let Some(used) = edges.views_in_use().await else {
            continue;
        };
        let all = views.ids().into_iter();
        let unused_now = all.filter(|view_id| !used.contains(view_id));
        for view_id in unused.look(unused_now, UNUSED_MAX, Instant::now()) {
            retire(&consensus, view_id).await;
        }
    }
}

/// An edge that comes for the view at this very moment has it made again.
async fn retire(consensus: &Consensus, view_id: String) {
    let op = UnregisterView {
        view_id: view_id.clone(),
    };
    let txn = Txn {
        // The view may come back and be removed again: never the same key.
        idempotency_key: uuid::Uuid::new_v4().to_string(),
        actor: "sync".to_owned(),
        time_ms: now_ms(),
        ops: vec![Op::from(op)],
        ..Txn::default()
    };
    match consensus.propose(txn, PROPOSE_TIMEOUT).await {
        Ok(Reply::Done { .. }) => tracing::info!(view_id, "view removed, no edge uses it"),
        Ok(reply) => tracing::debug!(view_id, ?reply, "view not removed"),
        Err(error) => {
            let error = &error as &dyn std::error::Error;
            tracing::warn!(view_id, error, "view not removed; it is tried again");
        }
    }
}
