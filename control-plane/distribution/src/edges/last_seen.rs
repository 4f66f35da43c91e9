//! Who is still there: the state notes when edges renew their certificates, and forgets those that have not done it for
//! so long that their keys are accepted no more.
//!
//! Renewing never waits for that: a note that is lost is made up for by the next one, long before it matters.
//!
//! What the clock says is not enough to forget somebody: it may be wrong for a while, and certificates may have lived longer
//! before. So nobody is forgotten who is connected, nor before one more life of certificates has passed on this node.

use std::{collections::BTreeSet, mem, sync::Arc, time::Duration};

use tidegate_consensus::Consensus;
use tidegate_control_auth::join::GRACE_LIVES;
use tidegate_state::{
    IdentityRecord, Op, ReadError, Reply, Txn, level,
    op::{ForgetIdentities, SeeIdentities},
    query,
};
use tidegate_telemetry::{clock::now_ms, tasks::Tasks};
use tokio::{
    sync::mpsc,
    time::{Instant, MissedTickBehavior, interval, sleep},
};

use super::directory::EdgeDirectory;
use crate::elapsed_timer::Overdue;

/// Edges in one log entry.
const BATCH: usize = 1_000;
/// Renewals that may wait to be noted.
const WAITING_MAX: usize = 16 * BATCH;
/// Time in which renewals are noted together.
const GATHERING: Duration = Duration::from_secs(1);
/// Longest time between two looks for edges that are gone.
const LOOK_EVERY: Duration = Duration::from_secs(3600);
/// Time one proposal may take.
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Takes notes of renewals. Clones write into the same book.
#[derive(Debug, Clone)]
pub struct Attendance {
    seen: mpsc::Sender<String>,
    life: Duration,
}

impl Attendance {
    /// `life` is that of certificates.
    pub fn start(
        consensus: &Consensus,
        edges: &Arc<EdgeDirectory>,
        life: time::Duration,
        tasks: &Tasks,
    ) -> Self {
        let life = life.unsigned_abs();
        let (seen, notes) = mpsc::channel(WAITING_MAX);
        let keeping = keep(consensus.clone(), Arc::clone(edges), notes, life);
        tasks.spawn("attendance", keeping);
        Self { seen, life }
    }

    /// Notes that an edge got a new certificate.
    pub fn renewed(&self, identity: &IdentityRecord) {
        let since = identity.seen_ms.map(|seen| now_ms().saturating_sub(seen));
        // It renews after two thirds of a life; whoever asks more often changes nothing.
        if since.is_none_or(|since| u128::from(since) > self.life.as_millis() / 3) {
            // Full when nobody takes entries: then there are more pressing things.
            let _ = self.seen.try_send(identity.id.clone());
        }
    }
}

async fn keep(
    consensus: Consensus,
    edges: Arc<EdgeDirectory>,
    mut notes: mpsc::Receiver<String>,
    life: Duration,
) {
    let mut gone = Overdue::default();
    let mut looks = interval(life.min(LOOK_EVERY));
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut ids = Vec::new();
    loop {
        let done = tokio::select! {
            received = notes.recv_many(&mut ids, BATCH) => {
                if received == 0 {
                    return;
                }
                sleep(GATHERING).await;
                while ids.len() < BATCH
                    && let Ok(id) = notes.try_recv()
                {
                    ids.push(id);
                }
                let ids = mem::take(&mut ids);
                propose(&consensus, SeeIdentities { ids }).await
            }
            _ = looks.tick() => forget(&consensus, &edges, life, &mut gone).await,
        };
        if let Err(error) = done {
            tracing::error!(%error, "identities cannot be read");
        }
    }
}

/// Looks who is gone, and proposes to forget those that have been for long if this node leads. The log decides.
async fn forget(
    consensus: &Consensus,
    edges: &EdgeDirectory,
    life: Duration,
    gone: &mut Overdue,
) -> Result<(), ReadError> {
    let Some(connected) = edges.connected().await else {
        return Ok(());
    };
    // Their keys bring others back no more.
    let accepted = life.saturating_mul(GRACE_LIVES.unsigned_abs() + 1);
    let accepted_ms = u64::try_from(accepted.as_millis()).unwrap_or(u64::MAX);
    let unseen_since_ms = now_ms().saturating_sub(accepted_ms);
    let (mut unseen, mut after) = (Vec::new(), None);
    loop {
        let page = query::identities(&consensus.state(), after.as_deref(), BATCH)?;
        let identities = page.items.into_iter().map(|identity| identity.value);
        let found = identities.filter(|known| is_gone(known, unseen_since_ms, &connected));
        unseen.extend(found.map(|identity| identity.id));
        after = page.next;
        if after.is_none() {
            break;
        }
    }
    let overdue = gone.look(unseen, life, Instant::now());
    if !consensus.status().is_leader {
        return Ok(());
    }
    for ids in overdue.chunks(BATCH) {
        let op = ForgetIdentities {
            ids: ids.to_vec(),
            unseen_since_ms,
        };
        propose(consensus, op).await?;
    }
    Ok(())
}

/// Whether somebody has not been seen since then, by the clock, and is not here now.
fn is_gone(identity: &IdentityRecord, since_ms: u64, connected: &BTreeSet<String>) -> bool {
    let is_unseen = identity.seen_ms.is_none_or(|seen_ms| seen_ms < since_ms);
    let edge = identity.id.strip_prefix("edge/");
    is_unseen && !edge.is_some_and(|name| connected.contains(name))
}

async fn propose(consensus: &Consensus, op: impl Into<Op>) -> Result<(), ReadError> {
    if query::feature_level(&consensus.state())? < level::SEEN_IDENTITIES {
        return Ok(());
    }
    let txn = Txn {
        actor: "attendance".to_owned(),
        time_ms: now_ms(),
        ops: vec![op.into()],
        ..Txn::default()
    };
    match consensus.propose(txn, PROPOSE_TIMEOUT).await {
        Ok(Reply::Done { .. }) => {}
        outcome => tracing::debug!(?outcome, "who was seen is not noted"),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edge_that_is_connected_is_not_gone_whenever_it_was_seen() {
        let connected = BTreeSet::from(["here".to_owned()]);
        for (id, seen_ms, expected) in [
            ("edge/away", Some(9), true),
            ("edge/away", None, true),
            ("edge/away", Some(10), false),
            ("edge/here", Some(9), false),
            ("edge/here", None, false),
            ("node/here", Some(9), true),
        ] {
            let identity = IdentityRecord {
                id: id.to_owned(),
                seen_ms,
                ..IdentityRecord::default()
            };
            let found = is_gone(&identity, 10, &connected);
            assert_eq!(found, expected, "{id}, {seen_ms:?}");
        }
    }
}
