//! Keeps a stream to each counter owner, and reports this edge's usage and demand.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use tidegate_proto::quota::v1::{self as wire, Hello, Reports};
use tidegate_quota::time::REPORT_DELAY_MS_MAX;
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, sleep, sleep_until},
};

use super::{
    SharedCounters,
    messages::write_report,
    outcomes::Outcome,
    owner_stream::{OwnerStream, REPORTS_MAX},
    owners::{OwnerHealth, Owners, Ownership},
};
use crate::{config::is_control_url, membership::Credentials};

/// Poll interval while no report is due.
const IDLE_POLL_MS: u64 = 500;
/// How long all owners may be unreachable before this edge queries any node for the current owners.
const REDISCOVER_AFTER: Duration = Duration::from_secs(3);
/// Maximum number of owners; matches the control plane's limit.
const OWNERS_MAX: usize = 64;
/// Minimum interval between warnings that the counter table is full.
const WARN_INTERVAL: Duration = Duration::from_mins(1);
/// Capacity of the event and report queues.
const QUEUE_CAPACITY: usize = 16;

/// Client of the counter owners.
pub(crate) struct QuotaClient {
    counters: Arc<SharedCounters>,
    credentials: watch::Receiver<Option<Arc<Credentials>>>,
    /// Nodes from which to discover the owners.
    control: Vec<String>,
    hello: Hello,
    epoch: u64,
    owners: BTreeMap<u64, Owner>,
    /// Discovery stream to any node, used while no owner is known or reachable.
    discovery: Option<mpsc::Sender<Reports>>,
    streams: FuturesUnordered<BoxFuture<'static, ()>>,
    announcements: (mpsc::Sender<wire::Owners>, mpsc::Receiver<wire::Owners>),
    /// Count of overflowed requests at the last warning.
    overflowed: u64,
    warn_at: Instant,
}

/// A counter owner and the stream to it.
struct Owner {
    url: String,
    health: Arc<OwnerHealth>,
    reports: mpsc::Sender<Reports>,
}

impl Owner {
    /// An owner without a usable address. It still owns its counters: no other node would grant
    /// them.
    fn without_address(url: String) -> Self {
        Self {
            url,
            health: Arc::default(),
            reports: mpsc::channel(1).0,
        }
    }
}

impl std::fmt::Debug for QuotaClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("QuotaClient")
            .field("epoch", &self.epoch)
            .finish_non_exhaustive()
    }
}

impl QuotaClient {
    pub(crate) fn new(
        counters: Arc<SharedCounters>,
        credentials: watch::Receiver<Option<Arc<Credentials>>>,
        mut control: Vec<String>,
        edge_id: String,
    ) -> Self {
        if !control.is_empty() {
            let start = rand::random_range(0..control.len());
            control.rotate_left(start);
        }
        Self {
            counters,
            credentials,
            control,
            hello: Hello {
                edge_id,
                life: rand::random_range(1..=u64::MAX),
            },
            epoch: 0,
            owners: BTreeMap::new(),
            discovery: None,
            streams: FuturesUnordered::new(),
            announcements: mpsc::channel(QUEUE_CAPACITY),
            overflowed: 0,
            warn_at: Instant::now(),
        }
    }

    /// Runs the client until dropped.
    pub(crate) async fn run(mut self) {
        let counters = Arc::clone(&self.counters);
        let mut last_checked = Instant::now();
        self.start_discovery();
        loop {
            let now_ms = counters.now_ms();
            let pause_ms = match counters.tokens.due_ms() {
                Some(due_ms) => due_ms.saturating_sub(now_ms).clamp(1, IDLE_POLL_MS),
                None => IDLE_POLL_MS,
            };
            let due_earlier = async {
                // Counters that run low in the meantime share one message.
                sleep(Duration::from_millis(REPORT_DELAY_MS_MAX)).await;
                counters.tokens.due_before(now_ms + pause_ms).await;
            };
            tokio::select! {
                () = counters.report_needed.notified() => {}
                () = due_earlier => {}
                () = sleep(Duration::from_millis(pause_ms)) => {}
                Some(announced) = self.announcements.1.recv() => self.update_owners(announced),
                Some(()) = self.streams.next() => {}
                () = sleep_until(last_checked + REDISCOVER_AFTER), if self.discovery.is_none() => {
                    if !self.is_any_owner_connected() {
                        tracing::warn!("no counter owner is reachable");
                        self.start_discovery();
                    }
                    last_checked = Instant::now();
                }
            }
            self.report();
            self.warn_on_overflow();
        }
    }

    /// Logs a rate-limited warning about requests whose counter did not fit in the table.
    fn warn_on_overflow(&mut self) {
        let overflowed = self.counters.outcomes.total(Outcome::Overflow);
        let requests = overflowed - self.overflowed;
        if requests > 0 && self.warn_at <= Instant::now() {
            tracing::warn!(
                requests,
                "shared counter table is full; further keys are limited locally on this edge"
            );
            self.overflowed = overflowed;
            self.warn_at = Instant::now() + WARN_INTERVAL;
        }
    }

    /// Sends the due reports to their owners.
    fn report(&self) {
        let reports = self.counters.tokens.reports(self.counters.now_ms());
        if reports.is_empty() {
            return;
        }
        let current = self.counters.owners.load();
        let Ownership::Shared(owners) = &**current else {
            return;
        };
        let mut parts: BTreeMap<u64, Vec<wire::Report>> = BTreeMap::new();
        for report in &reports {
            if let Some(node) = owners.of(report.counter) {
                let key = self.counters.take_key(report.counter).unwrap_or_default();
                let part = parts.entry(node).or_default();
                part.push(write_report(report, key.into()));
            }
        }
        for (node, mut part) in parts {
            let Some(owner) = self.owners.get(&node) else {
                continue;
            };
            while !part.is_empty() {
                let rest = part.split_off(part.len().min(REPORTS_MAX));
                // A report dropped on a full queue is repeated by the next poll, or by the waiting
                // requests.
                let _ = owner.reports.try_send(Reports { reports: part });
                part = rest;
            }
        }
    }

    fn update_owners(&mut self, announced: wire::Owners) {
        // A restored cluster starts with a lower epoch; a lagging node is soon corrected by the others.
        if announced.epoch < self.epoch && self.is_any_owner_connected() {
            return;
        }
        if self.is_unchanged(&announced) {
            // Every node sends the list, including one that has just reconnected.
            if self.is_any_owner_connected() {
                self.discovery = None;
            }
            return;
        }
        self.epoch = announced.epoch;
        let mut before = std::mem::take(&mut self.owners);
        for owner in announced.owners.into_iter().take(OWNERS_MAX) {
            let current = before.remove(&owner.node_id);
            let owner_now = match current.filter(|current| current.url == owner.url) {
                Some(current) => current,
                None if is_control_url(&owner.url) => self.connect_owner(owner.url),
                None => Owner::without_address(owner.url),
            };
            self.owners.insert(owner.node_id, owner_now);
        }
        // Dropping the senders closes the remaining streams.
        drop(before);
        let ownership = if self.owners.is_empty() {
            Ownership::Unowned
        } else {
            // The owners announce changes from now on.
            self.discovery = None;
            let health = self.owners.iter();
            let health = health.map(|(node, owner)| (*node, Arc::clone(&owner.health)));
            Ownership::Shared(Owners::new(self.epoch, health.collect()))
        };
        tracing::info!(
            epoch = self.epoch,
            owners = self.owners.len(),
            "counter owners updated"
        );
        self.counters.owners.store(Arc::new(ownership));
        self.counters.wake_all();
    }

    fn is_unchanged(&self, announced: &wire::Owners) -> bool {
        let is_known = |owner: &wire::Owner| {
            let current = self.owners.get(&owner.node_id);
            current.is_some_and(|current| current.url == owner.url)
        };
        announced.epoch == self.epoch
            && !self.owners.is_empty()
            && announced.owners.len() == self.owners.len()
            && announced.owners.iter().all(is_known)
    }

    fn is_any_owner_connected(&self) -> bool {
        let mut owners = self.owners.values();
        owners.any(|owner| owner.health.is_connected())
    }

    fn start_discovery(&mut self) {
        if self.control.is_empty() {
            return;
        }
        let (sender, _) = self.open(self.control.clone());
        self.discovery = Some(sender);
    }

    fn connect_owner(&mut self, url: String) -> Owner {
        let (reports, health) = self.open(vec![url.clone()]);
        Owner {
            url,
            health,
            reports,
        }
    }

    fn open(&mut self, urls: Vec<String>) -> (mpsc::Sender<Reports>, Arc<OwnerHealth>) {
        let (sender, reports) = mpsc::channel(QUEUE_CAPACITY);
        let health = Arc::new(OwnerHealth::connecting(self.counters.now_ms()));
        let stream = OwnerStream {
            urls,
            hello: self.hello.clone(),
            counters: Arc::clone(&self.counters),
            credentials: self.credentials.clone(),
            health: Arc::clone(&health),
            announcements: self.announcements.0.clone(),
        };
        self.streams.push(Box::pin(stream.run(reports)));
        (sender, health)
    }
}
