//! Finds the brokers of new clusters before their APIs are activated, so that port conflicts fail the deployment.

use std::{
    sync::{Arc, mpsc as blocking},
    time::Duration,
};

use tidegate_model::ApiId;
use tidegate_policy::Services;
use tokio::{sync::mpsc, task::JoinSet, time::timeout};

use super::{metadata_refresh::refresh, state::Cluster};

/// Longest time for which an activation waits for new clusters.
const DISCOVERY_TIMEOUT: Duration = Duration::from_secs(2);

/// Passes clusters from the compiling thread to the thread that connects to them.
#[derive(Debug)]
pub(crate) struct BrokerDiscovery(mpsc::Sender<DiscoveryRequest>);

/// Clusters whose brokers a compilation waits for.
#[derive(Debug)]
pub(crate) struct DiscoveryRequest {
    clusters: Vec<(ApiId, Arc<Cluster>)>,
    done: blocking::SyncSender<()>,
}

impl BrokerDiscovery {
    /// Returns the handle and the receiver of requests that have to be
    /// [run](DiscoveryRequest::run).
    pub(crate) fn new() -> (Self, mpsc::Receiver<DiscoveryRequest>) {
        // Compilations run one at a time.
        let (sender, requests) = mpsc::channel(1);
        (Self(sender), requests)
    }

    /// Blocks until those of `clusters` that were never contacted have named their brokers, have failed or have timed out.
    pub(crate) fn discover<'a>(
        &self,
        clusters: impl Iterator<Item = (&'a ApiId, &'a Arc<Cluster>)>,
    ) {
        let new = clusters.filter(|(_, cluster)| *cluster.refreshes.borrow() == 0);
        let clusters: Vec<_> = new
            .map(|(api, cluster)| (api.clone(), Arc::clone(cluster)))
            .collect();
        let (done, finished) = blocking::sync_channel(1);
        if !clusters.is_empty() && self.0.try_send(DiscoveryRequest { clusters, done }).is_ok() {
            // Without a response, the brokers stay unknown and only the ports of APIs are compared.
            let _ = finished.recv_timeout(DISCOVERY_TIMEOUT);
        }
    }
}

impl DiscoveryRequest {
    /// Contacts each cluster once. Needs a `LocalSet`.
    pub(crate) async fn run(self, services: Services) {
        let mut lookups = JoinSet::new();
        for (api, cluster) in self.clusters {
            let services = services.for_api(api.as_str());
            lookups.spawn_local(async move {
                let mut refreshes = cluster.refreshes.subscribe();
                // The first signal comes when the brokers are known. Errors are logged once the API is active.
                tokio::select! {
                    _ = timeout(DISCOVERY_TIMEOUT, refresh(&cluster, &services)) => {}
                    _ = refreshes.changed() => return,
                }
                // Later compilations do not wait for this cluster again.
                cluster.refreshes.send_modify(|count| *count += 1);
            });
        }
        while lookups.join_next().await.is_some() {}
        // The compilation may have stopped waiting.
        let _ = self.done.send(());
    }
}
