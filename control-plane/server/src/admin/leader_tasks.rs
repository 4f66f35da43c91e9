//! The tasks that work while this node leads.

use std::sync::Arc;

use tidegate_control_admin_apis::rollouts;
use tidegate_control_admin_certificates as certificates;
use tidegate_control_admin_cluster::cluster::{Rotation, renew_authority};
use tidegate_control_admin_cluster::secrets::Rotator;
use tidegate_control_admin_cluster::tenants::follow_edges;
use tidegate_control_admin_core::Store;
use tidegate_control_admin_gateways::follow_apis;
use tidegate_control_admin_governance::audit;
use tidegate_control_admin_monitoring::{alerts, alerts::Evaluator, inbox, notifiers};
use tidegate_control_admin_subscriptions::webhooks::{Leases, remove_closed_queues};
use tidegate_telemetry::tasks::Tasks;

use super::parts::AdminParts;

/// Starts every one. Each waits by itself for the node to lead.
pub(super) fn spawn(
    store: &Store,
    parts: &AdminParts,
    orders: Arc<certificates::Context>,
    tasks: &Tasks,
) {
    let (store, edges) = (|| store.clone(), || Arc::clone(&parts.edges));
    let sources = alerts::Sources {
        store: store(),
        edges: edges(),
        webhooks: parts.webhooks.clone(),
        quotas: Arc::clone(&parts.quotas),
        analytics: parts.analytics.clone(),
    };
    let leases = Leases::new(store(), edges(), parts.webhooks.clone());
    let rotation = Rotation::new(
        Arc::clone(&parts.keys),
        Arc::clone(&parts.signing),
        parts.tls.clone(),
    );

    tasks.spawn("CA renewal", renew_authority(store(), rotation));
    let rotator = Rotator {
        store: store(),
        peers: Arc::clone(&parts.peers),
        edges: edges(),
        keyring: Arc::clone(&parts.keyring),
        property_keys: parts.property_keys.clone(),
    };

    // Followers do this too, because the leader may be the node that lacks a key.
    tasks.spawn("cluster keys", rotator.clone().share_keys());
    tasks.spawn("secrets rotation", rotator.run());
    tasks.spawn("webhook leases", leases.run());
    tasks.spawn("queue removals", remove_closed_queues(store(), edges()));
    tasks.spawn("rollouts", rollouts::Leader::new(store(), edges()).run());
    tasks.spawn("alerts", Evaluator::new(sources).run());
    tasks.spawn("certificates", certificates::Leader(orders).run());
    tasks.spawn("route references", follow_apis(store()));
    tasks.spawn("Kafka switches", follow_edges(store(), edges()));
    tasks.spawn("inboxes", inbox::deliver(store()));
    tasks.spawn("expiry notices", notifiers::announce_expiries(store()));
    if let Some(export) = parts.audit_export.clone() {
        tasks.spawn("audit export", audit::stream(store(), export));
    }
}
