//! Status of the edge: readiness, positions and alarms. Written by the control side and read by the
//! technical API; the data plane never touches it.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering},
    },
    time::Instant,
};

use arc_swap::{ArcSwap, ArcSwapOption};
use tidegate_edge_core::watch::InitialDiscovery;
use tidegate_edge_resources::RedisOutage;
use tidegate_policy::Outages;
use tidegate_proto::sync::v1::Shedding;
use tidegate_sync::edge::{Alarm, Position};
use tokio_util::sync::CancellationToken;

use crate::{
    analytics::{RolloutCounters, TrafficWindow},
    certificate_expiry::Expiry,
};

/// One API of the active configuration, for display.
#[derive(Debug, Clone, serde::Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ApiInfo {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) started: bool,
    pub(crate) deployment_number: u64,
}

/// The active configuration, for display.
#[derive(Debug, Clone)]
pub(crate) struct ActiveViewInfo {
    pub(crate) view_id: String,
    pub(crate) position: Position,
    pub(crate) subscriptions: usize,
    /// Objects that could not be compiled.
    pub(crate) rejected: usize,
    /// True if an object waits for the first read of a secret.
    pub(crate) has_pending_secrets: bool,
    /// True if none of it is served, because of a quarantine or because the cluster has excluded this edge.
    pub(crate) is_withheld: bool,
}

/// Shared status of this edge.
#[derive(Debug, Default)]
pub(crate) struct NodeState {
    active: ArcSwapOption<ActiveViewInfo>,
    apis: Mutex<BTreeMap<String, Arc<ApiInfo>>>,
    control: ArcSwap<String>,
    is_connected: AtomicBool,
    /// Cancelled when the edge is asked to stop.
    pub(crate) stopping: CancellationToken,
    /// Cancelled when its data planes have drained, and it no longer needs the control plane.
    pub(crate) drained: CancellationToken,
    /// Cancelled when the edge must exit, because only a new process can use its join bundle.
    pub(crate) needs_restart: CancellationToken,
    pub(crate) discovery: InitialDiscovery,
    pub(crate) rollouts: Arc<RolloutCounters>,
    pub(crate) traffic: Arc<TrafficWindow>,
    /// The services that the policies of APIs cannot use.
    pub(crate) outages: Arc<Outages>,
    /// Present if limits are counted in Redis.
    pub(crate) redis_outage: ArcSwapOption<RedisOutage>,
    /// What was shed in the last minutes.
    pub(crate) shedding: ArcSwap<Vec<Shedding>>,
    /// The server certificates that the settings name.
    pub(crate) file_certificates: ArcSwap<Vec<Expiry>>,
    /// The server certificates of the active view that secret providers have.
    pub(crate) secret_certificates: ArcSwap<Vec<Expiry>>,
    /// The server certificates of the active Gateways.
    pub(crate) gateway_certificates: ArcSwap<Vec<Expiry>>,
    /// Whether the secrets of the first view have been read, or have failed.
    has_read_secrets: AtomicBool,
    was_accepted: AtomicBool,
    is_identity_rejected: AtomicBool,
    is_revoked: AtomicBool,
    /// Whether a worker or a compilation makes no progress.
    pub(crate) is_stalled: AtomicBool,
    is_cache_stale: AtomicBool,
    /// Full transfer counts: without a previous view, and with one.
    full_transfers: [AtomicU64; 2],
    stable_revision: AtomicU64,
    certificate_expiry: AtomicI64,
    alarms: Mutex<BTreeMap<&'static str, u64>>,
    rejections: Mutex<BTreeMap<&'static str, u64>>,
}

impl NodeState {
    /// Returns when the server certificates expire that the control plane cannot read.
    pub(crate) fn certificate_expiries(&self) -> Vec<Expiry> {
        let mut all = [
            &self.file_certificates.load()[..],
            &self.secret_certificates.load()[..],
        ]
        .concat();
        // Several certificates may name one secret, which is one series of the metric.
        all.sort_by(|one, other| one.source.cmp(&other.source));
        all.dedup_by(|one, other| one.source == other.source);
        all
    }

    /// Returns true if a view is active and not withheld, the first reads of secrets and endpoints have ended, and
    /// the edge is live, and neither revoked nor stopping.
    pub(crate) fn is_ready(&self) -> bool {
        let active = self.active.load();
        active.as_ref().is_some_and(|active| !active.is_withheld)
            && self.has_read_secrets.load(Ordering::Acquire)
            && !self.stopping.is_cancelled()
            && !self.is_revoked.load(Ordering::Relaxed)
            && self.is_live()
            && self.discovery.is_complete(Instant::now())
    }

    pub(crate) fn is_live(&self) -> bool {
        !self.is_stalled.load(Ordering::Relaxed)
    }

    pub(crate) fn active(&self) -> Option<Arc<ActiveViewInfo>> {
        self.active.load_full()
    }

    /// Locks the APIs of the active view, by ID.
    pub(crate) fn apis(&self) -> MutexGuard<'_, BTreeMap<String, Arc<ApiInfo>>> {
        self.apis.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set_active(&self, info: ActiveViewInfo) {
        let has_read = !info.has_pending_secrets && !info.is_withheld;
        self.active.store(Some(Arc::new(info)));
        self.has_read_secrets.fetch_or(has_read, Ordering::Release);
    }

    pub(crate) fn is_connected(&self) -> bool {
        self.is_connected.load(Ordering::Relaxed)
    }

    /// Returns the URL of the node that this edge follows, or last followed.
    pub(crate) fn control(&self) -> Arc<String> {
        self.control.load_full()
    }

    pub(crate) fn connected(&self, url: &str) {
        self.control.store(Arc::new(url.to_owned()));
        self.is_connected.store(true, Ordering::Relaxed);
    }

    pub(crate) fn disconnected(&self) {
        self.is_connected.store(false, Ordering::Relaxed);
    }

    pub(crate) fn mark_accepted(&self) {
        self.was_accepted.store(true, Ordering::Relaxed);
    }

    /// Whether a node or a relay has accepted a stream of this process.
    pub(crate) fn was_accepted(&self) -> bool {
        self.was_accepted.load(Ordering::Relaxed)
    }

    /// Records that the cluster has accepted another process in place of this one.
    pub(crate) fn mark_replaced(&self) {
        self.was_accepted.store(false, Ordering::Relaxed);
    }

    pub(crate) fn set_revoked(&self, is_revoked: bool) {
        self.is_revoked.store(is_revoked, Ordering::Relaxed);
    }

    /// Records that a node rejected this edge's identity.
    pub(crate) fn mark_identity_rejected(&self) {
        self.is_identity_rejected.store(true, Ordering::Relaxed);
    }

    /// Returns true if a node has rejected this edge's identity since the last call.
    pub(crate) fn take_identity_rejected(&self) -> bool {
        self.is_identity_rejected.swap(false, Ordering::Relaxed)
    }

    /// True while a write to the cache has failed and no retry has succeeded.
    pub(crate) fn is_cache_stale(&self) -> bool {
        self.is_cache_stale.load(Ordering::Relaxed)
    }

    pub(crate) fn set_cache_stale(&self, is_stale: bool) {
        self.is_cache_stale.store(is_stale, Ordering::Relaxed);
    }

    /// Counts a full view transfer, by whether the edge already had a view.
    pub(crate) fn record_full_transfer(&self, had_view: bool) {
        self.full_transfers[usize::from(had_view)].fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the number of full view transfers, by reason.
    pub(crate) fn full_transfers(&self) -> [(&'static str, u64); 2] {
        let [new, resent] = &self.full_transfers;
        [("new", new), ("resent", resent)]
            .map(|(reason, count)| (reason, count.load(Ordering::Relaxed)))
    }

    /// Returns the revision of the newest stable version, or 0 if there is none.
    pub(crate) fn stable_revision(&self) -> u64 {
        self.stable_revision.load(Ordering::Relaxed)
    }

    pub(crate) fn set_stable_revision(&self, revision: u64) {
        self.stable_revision.store(revision, Ordering::Relaxed);
    }

    /// Returns the expiry of this edge's certificate in Unix seconds, or 0 if there is no
    /// certificate yet.
    pub(crate) fn certificate_expiry(&self) -> i64 {
        self.certificate_expiry.load(Ordering::Relaxed)
    }

    pub(crate) fn set_certificate_expiry(&self, seconds: i64) {
        self.certificate_expiry.store(seconds, Ordering::Relaxed);
    }

    /// Logs an alarm by its name and counts it.
    pub(crate) fn raise(&self, alarm: &Alarm) {
        let code = alarm.code.as_str();
        tracing::error!(alarm = code, detail = alarm.detail, "alarm");
        count(&self.alarms, code);
    }

    /// Counts a rejected view.
    pub(crate) fn record_rejected_view(&self, code: &'static str) {
        count(&self.rejections, code);
    }

    pub(crate) fn alarms(&self) -> BTreeMap<&'static str, u64> {
        self.alarms
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    pub(crate) fn rejections(&self) -> BTreeMap<&'static str, u64> {
        self.rejections
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }
}

fn count(counters: &Mutex<BTreeMap<&'static str, u64>>, code: &'static str) {
    let mut counters = counters.lock().unwrap_or_else(PoisonError::into_inner);
    *counters.entry(code).or_default() += 1;
}
