//! The settings from which each thread builds its policy services.

use std::{collections::BTreeMap, rc::Rc, sync::Arc};

use tidegate_edge_transport::upstream::{ProxyOptions, UpstreamPools};
use tidegate_model::Secret;
use tidegate_net::AddressRule;
use tidegate_policy::{
    Compute, Geolocator, LastDocuments, Limiter, LocalLimiter, Outages, ScriptProcesses, Services,
    budget::Budgets,
};
use tidegate_tracer::Tracer;

use super::{
    ComputeThreads, background::BackgroundTasks, client::PooledClient, names::SharedResolver,
};
use crate::{analytics::Collector, clock::SystemTimeAndRandom};

/// Settings of the policy services. Clones share the limiter and the compute threads.
#[derive(Debug, Clone)]
pub struct ServiceSettings {
    /// Restrictions on the outbound calls of policies.
    pub outbound: OutboundSettings,
    /// Settings that policies read by name, such as keys of token issuers.
    pub policy_settings: Secret<Arc<BTreeMap<String, String>>>,
    /// Rate limiter. Share one across all workers: a limit applies to the whole edge.
    pub limiter: Arc<dyn Limiter>,
    /// The key sets and lists that policies have fetched last. Share one across all workers.
    pub last_documents: Arc<LastDocuments>,
    /// The services that APIs cannot use. Share one across all workers.
    pub outages: Arc<Outages>,
    /// Runs CPU-heavy work, such as transformations, off the worker. Share one across all workers.
    pub compute: Arc<dyn Compute>,
    /// Runs scripts. Share one across all workers.
    pub scripts: Arc<dyn Compute>,
    /// Runs scripts that have recently run for long. Share one across all workers.
    pub slow_scripts: Arc<dyn Compute>,
    /// The processes in which scripts run; `None` runs them in this one.
    pub script_processes: Option<Arc<dyn ScriptProcesses>>,
    /// Locates addresses; `None` if the edge has no database.
    pub geolocator: Option<Arc<dyn Geolocator>>,
    /// Records the spans of APIs that opt in; `None` if the edge exports none.
    pub tracer: Option<Tracer>,
    /// Counts and logs traffic; `None` if the edge collects no analytics.
    pub analytics: Option<Collector>,
    /// What all APIs share. Share one across all workers and data planes.
    pub budgets: Budgets,
}

impl Default for ServiceSettings {
    fn default() -> Self {
        Self::for_workers(usize::MAX)
    }
}

impl ServiceSettings {
    /// Returns the defaults, with no more threads in a pool, and so no more script processes, than there are `workers`. A pod
    /// without a CPU limit sees all cores of its machine, and only this number tells its share.
    #[must_use]
    pub fn for_workers(workers: usize) -> Self {
        Self {
            outbound: OutboundSettings::default(),
            policy_settings: Secret::default(),
            limiter: Arc::new(LocalLimiter::default()),
            last_documents: Arc::default(),
            outages: Arc::default(),
            compute: Arc::new(ComputeThreads::new(workers)),
            scripts: Arc::new(ComputeThreads::new(workers)),
            slow_scripts: Arc::new(ComputeThreads::with_low_priority(workers)),
            script_processes: None,
            geolocator: None,
            tracer: None,
            analytics: None,
            budgets: Budgets::default(),
        }
    }

    /// Creates the connection pools of one of `workers` threads.
    #[must_use]
    pub fn pools(&self, workers: usize) -> UpstreamPools {
        UpstreamPools::for_worker(workers, 0, Arc::default(), self.budgets.clone())
    }

    /// Builds the policy services of a worker, using `pools` for outbound connections. Call it on
    /// the worker's thread.
    #[must_use]
    pub fn services(&self, pools: &UpstreamPools) -> Services {
        Services {
            settings: Arc::clone(self.policy_settings.expose()),
            limiter: Arc::clone(&self.limiter),
            last_documents: Arc::clone(&self.last_documents),
            outages: Arc::clone(&self.outages),
            compute: Arc::clone(&self.compute),
            scripts: Arc::clone(&self.scripts),
            slow_scripts: Arc::clone(&self.slow_scripts),
            script_processes: self.script_processes.clone(),
            geolocator: self.geolocator.clone(),
            budgets: self.budgets.clone(),
            shares: self.budgets.unassigned(),
            time_and_random: Arc::new(SystemTimeAndRandom),
            http: Rc::new(PooledClient::new(
                pools.clone(),
                self.outbound.clone(),
                self.budgets.unassigned(),
            )),
            names: Rc::new(SharedResolver {
                resolver: Rc::clone(pools.resolver()),
                api: Arc::default(),
            }),
            tasks: Rc::new(BackgroundTasks),
            slow_lane: None,
            step_tracer: None,
        }
    }
}

/// Restrictions on the outbound calls of policies.
#[derive(Clone, Debug)]
pub struct OutboundSettings {
    /// Addresses that may be called. Requests can influence where policies call, so by default
    /// link-local addresses, where clouds serve credentials, are blocked.
    pub addresses: AddressRule,
    /// Proxy for calls that are configured to use the system proxy.
    pub system_proxy: Option<ProxyOptions>,
}

impl Default for OutboundSettings {
    fn default() -> Self {
        Self {
            addresses: AddressRule::NotLinkLocal,
            system_proxy: None,
        }
    }
}
