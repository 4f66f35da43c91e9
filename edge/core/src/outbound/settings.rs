//! The settings from which each thread makes the services of its policies.

use std::{collections::BTreeMap, rc::Rc, sync::Arc};

use tidegate_edge_transport::upstream::{AddressRule, ProxyOptions, UpstreamPools};
use tidegate_expression::Ambient;
use tidegate_model::Secret;
use tidegate_policy::{Compute, Limiter, LocalLimiter, Services};

use super::{ComputeThreads, background::BackgroundTasks, client::PooledClient, names::Names};
use crate::clock::SystemAmbient;

/// What the services of policies are made from. Clones share the limiter and the compute threads.
#[derive(Debug, Clone)]
pub struct ServiceSettings {
    /// What calls made by policies may reach.
    pub outbound: OutboundSettings,
    /// Settings that policies read by name, such as keys of token issuers.
    pub policy_settings: Secret<Arc<BTreeMap<String, String>>>,
    /// Counts what clients may do. Give all workers the same one: a limit holds for the edge as a whole.
    pub limiter: Arc<dyn Limiter>,
    /// Does what would hold up a worker, such as transformations. Give all workers the same one.
    pub compute: Arc<dyn Compute>,
    /// Runs scripts. Give all workers the same one.
    pub scripts: Arc<dyn Compute>,
}

impl Default for ServiceSettings {
    fn default() -> Self {
        Self {
            outbound: OutboundSettings::default(),
            policy_settings: Secret::default(),
            limiter: Arc::new(LocalLimiter::default()),
            compute: Arc::new(ComputeThreads::default()),
            scripts: Arc::new(ComputeThreads::default()),
        }
    }
}

impl ServiceSettings {
    /// What policies may use on a worker whose connections to other systems `pools` keeps. Call it on its thread.
    #[must_use]
    pub fn services(&self, pools: &UpstreamPools) -> Services {
        Services {
            settings: Arc::clone(self.policy_settings.expose()),
            limiter: Arc::clone(&self.limiter),
            compute: Arc::clone(&self.compute),
            scripts: Arc::clone(&self.scripts),
            ..services(Arc::new(SystemAmbient), pools, &self.outbound)
        }
    }
}

/// What calls made by policies may reach.
#[derive(Clone, Debug)]
pub struct OutboundSettings {
    /// Addresses that may be called. Policies send requests to places that requests can influence: by
    /// default they do not reach the credentials that clouds serve on link-local addresses.
    pub addresses: AddressRule,
    /// The proxy of calls that ask for the system's.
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

/// The services of one worker, whose connections its endpoints' pools keep.
pub(crate) fn services(
    ambient: Arc<dyn Ambient>,
    pools: &UpstreamPools,
    settings: &OutboundSettings,
) -> Services {
    Services {
        http: Rc::new(PooledClient::new(pools.clone(), settings.clone())),
        names: Rc::new(Names(Rc::clone(pools.resolver()))),
        tasks: Rc::new(BackgroundTasks::default()),
        ..Services::isolated(ambient)
    }
}
