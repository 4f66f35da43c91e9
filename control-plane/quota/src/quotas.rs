//! The quota state of one node, and the start of its background tasks.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use tidegate_consensus::Consensus;
use tidegate_control_peers::{Facts, Peers};
use tidegate_quota::{EdgeId, Grant};
use tidegate_state::QuotaOwnersRecord;
use tidegate_telemetry::tasks::Tasks;
use tokio::{
    sync::{mpsc, watch},
    time::Instant,
};
use tokio_util::sync::CancellationToken;

use crate::{
    clock::Clock,
    confirmation::Confirmation,
    marks::Marks,
    naming,
    outlets::Outlets,
    shelf::{Outcome, Reservation, Shelf},
    tenure,
};

/// Marks that may wait to be written; those beyond are asked for again.
const RESERVATIONS_MAX: usize = 65_536;

/// What this node knows of quotas. One per process: what it gave away dies with it.
#[derive(Debug)]
pub struct Quotas {
    pub(crate) shelf: Shelf,
    pub(crate) outlets: Outlets,
    pub(crate) confirmation: Confirmation,
    pub(crate) reservations: mpsc::Sender<Reservation>,
    /// Held while marks are written, so that a lower one never crosses a higher one.
    pub(crate) mark_writer: tokio::sync::Mutex<()>,
    /// The epoch in which shards were last closed for a handover, and when.
    pub(crate) closed: parking_lot::Mutex<Option<(u64, Instant)>>,
    /// Follows the replicated state once the shelf does.
    pub(crate) owners: watch::Receiver<Arc<QuotaOwnersRecord>>,
    pub(crate) facts: Arc<Facts>,
    pub(crate) peers: Arc<Peers>,
    /// What other nodes know this process by.
    pub(crate) life: u64,
    pub(crate) reports: AtomicU64,
    pub(crate) marks: AtomicU64,
}

/// What this node does as an owner, for metrics.
#[derive(Debug)]
pub struct Activity {
    /// Changes of owners since the cluster began.
    pub changes: u64,
    pub shards: u64,
    /// Reports booked and marks written since this process began.
    pub reports: u64,
    pub marks: u64,
}

impl Quotas {
    /// Begins to follow who owns counters, and names owners whenever this node leads.
    pub fn start(facts: Arc<Facts>, peers: Arc<Peers>, tasks: &Tasks) -> Arc<Self> {
        let clock = Clock::start();
        let consensus = facts.consensus.clone();
        let (reservations, waiting) = mpsc::channel(RESERVATIONS_MAX);
        let (publish, owners) = watch::channel(Arc::default());
        let quotas = Arc::new(Self {
            shelf: Shelf::new(clock),
            outlets: Outlets::default(),
            confirmation: Confirmation::start(consensus.clone(), clock, tasks),
            reservations,
            mark_writer: tokio::sync::Mutex::default(),
            closed: parking_lot::Mutex::default(),
            owners,
            facts,
            peers,
            life: rand::random_range(1..=u64::MAX),
            reports: AtomicU64::new(0),
            marks: AtomicU64::new(0),
        });
        let marks = Marks::new(consensus, Arc::clone(&quotas));
        tasks.spawn("quota marks", marks.write(waiting));
        tasks.spawn("quota tenure", tenure::follow(Arc::clone(&quotas), publish));
        tasks.spawn("quota owners", naming::run(Arc::clone(&quotas)));
        quotas
    }

    /// What this node does as an owner.
    pub fn activity(&self) -> Activity {
        Activity {
            changes: self.owners.borrow().epoch,
            shards: self.shelf.shards(),
            reports: self.reports.load(Ordering::Relaxed),
            marks: self.marks.load(Ordering::Relaxed),
        }
    }

    pub(crate) fn consensus(&self) -> &Consensus {
        &self.facts.consensus
    }

    /// Lets the leader name this node an owner, until it leaves.
    pub(crate) async fn stand(self: Arc<Self>, leaving: CancellationToken) {
        self.facts.announce_quotas(self.life);
        leaving.cancelled().await;
        self.facts.announce_quotas(0);
    }

    /// Performs what an input led to. Returns the grants for `own`, whose stream the caller holds.
    pub(crate) fn settle(&self, outcome: Outcome, own: Option<EdgeId>) -> Vec<Grant> {
        for reservation in outcome.reservations {
            if self.reservations.try_send(reservation).is_err() {
                tracing::debug!("more marks wait than can be written; they are asked for again");
                break;
            }
        }
        let (own, others): (Vec<_>, Vec<_>) = outcome
            .grants
            .into_iter()
            .partition(|(edge, _)| Some(*edge) == own);
        if !others.is_empty() {
            self.outlets.send(others);
        }
        own.into_iter().map(|(_, grant)| grant).collect()
    }

    /// Returns once others own what this node owned, or nobody else could.
    pub(crate) async fn relieved(&self) {
        let own = self.facts.node_id;
        let mut owners = self.owners.clone();
        let is_relieved = |owners: &Arc<QuotaOwnersRecord>| {
            let owners = &owners.owners;
            owners.len() < 2 || owners.iter().all(|owner| owner.node_id != own)
        };
        // Closed only when the node has stopped.
        let _ = owners.wait_for(is_relieved).await;
    }
}
