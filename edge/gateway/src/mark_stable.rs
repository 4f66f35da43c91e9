//! Marks versions as stable in the cache once they have run long enough.

use std::{sync::Arc, time::Duration};

use tokio::time::sleep;

use crate::{cache::Part, sync_client::Local};

/// After each `period`, marks as stable the version that was active at its start, even if it has
/// since been replaced. Runs until dropped.
pub(crate) async fn run(local: Arc<Local>, period: Duration) {
    loop {
        let active = local.state.active();
        sleep(period).await;
        let Some(active) = active.filter(|active| !active.is_withheld) else {
            continue;
        };
        let revision = active.position.revision;
        if revision == local.state.stable_revision() {
            continue;
        }
        let writer = Arc::clone(&local);
        let written = tokio::task::spawn_blocking(move || {
            writer.store(Part::Probation, move |cache| {
                cache.mark_stable(&active.view_id, &active.position)
            });
        });
        if written.await.is_ok() {
            local.state.set_stable_revision(revision);
        }
    }
}
