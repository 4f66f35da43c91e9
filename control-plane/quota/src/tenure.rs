//! Follows the owners in the replicated state: which shards are on this node's shelf.

use std::{collections::HashMap, sync::Arc, time::Duration};

use tidegate_consensus::AppliedBatch;
use tidegate_quota::shard::Shard;
use tidegate_state::{QuotaMark, QuotaOwnersRecord, ReadError, ResourceKind, StateReader, query};
use tidegate_telemetry::{clock::now_ms, tasks::blocking};
use tokio::{
    sync::{broadcast::error::RecvError, watch},
    time::sleep,
};

use crate::{
    Quotas,
    shelf::{MARGIN_MS, counter_of},
};

/// Pause after the state could not be read.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Takes over and gives up shards, then lets edges know the owners.
pub(crate) async fn follow(quotas: Arc<Quotas>, publish: watch::Sender<Arc<QuotaOwnersRecord>>) {
    let mut events = quotas.consensus().events();
    let mut is_stale = true;
    loop {
        if is_stale {
            let known = publish.borrow().epoch;
            let following = Arc::clone(&quotas);
            match blocking(move || take_over(&following, known)).await {
                Ok(Ok(Some(owners))) => {
                    tracing::info!(
                        epoch = owners.epoch,
                        owners = owners.owners.len(),
                        "counters of quotas have new owners"
                    );
                    publish.send_replace(Arc::new(owners));
                }
                Ok(Ok(None)) => {}
                Ok(Err(error)) => {
                    tracing::error!(%error, "owners of quotas cannot be read");
                    sleep(RETRY_AFTER).await;
                    continue;
                }
                Err(_panic) => return,
            }
        }
        is_stale = match events.recv().await {
            Ok(batch) => concerns(&batch),
            Err(RecvError::Lagged(_)) => true,
            Err(RecvError::Closed) => return,
        };
    }
}

fn concerns(batch: &AppliedBatch) -> bool {
    let mut events = batch.events.iter();
    batch.reset || events.any(|event| event.kind == ResourceKind::QuotaOwners)
}

/// Brings the shelf from the epoch `known` to the newest; `None` if that is the same.
fn take_over(quotas: &Quotas, known: u64) -> Result<Option<QuotaOwnersRecord>, ReadError> {
    // One moment: the marks are all that owners of earlier epochs will ever have written.
    let state = quotas.consensus().state().snapshot();
    let owners = query::quota_owners(&state)?;
    if owners.epoch == known {
        return Ok(None);
    }
    let is_next = owners.epoch == known.saturating_add(1);
    let node_id = quotas.facts.node_id;
    let gained = quotas.shelf.follow(&owners, node_id, quotas.life, is_next);
    if !gained.is_empty() {
        let marks = marks(&state, &gained)?;
        for shard in gained {
            let marks = marks.get(&shard).map_or(&[][..], Vec::as_slice);
            quotas.shelf.open(shard, owners.epoch, marks);
        }
    }
    Ok(Some(owners))
}

/// The marks of these shards whose windows may still run.
fn marks(
    state: &dyn StateReader,
    shards: &[Shard],
) -> Result<HashMap<Shard, Vec<QuotaMark>>, ReadError> {
    let mut found: HashMap<Shard, Vec<QuotaMark>> =
        shards.iter().map(|shard| (*shard, Vec::new())).collect();
    let over_ms = now_ms().saturating_sub(MARGIN_MS);
    let mut page = query::quota_marks(state, None)?;
    while let Some(last) = page.last().cloned() {
        for mark in page {
            let shard = counter_of(&mark.counter).map(Shard::of);
            if mark.ends_ms > over_ms
                && let Some(marks) = shard.and_then(|shard| found.get_mut(&shard))
            {
                marks.push(mark);
            }
        }
        page = query::quota_marks(state, Some(&last))?;
    }
    Ok(found)
}
