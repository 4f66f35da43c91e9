//! Reads the endpoints of one service from shared watches.

use std::{future::pending, rc::Rc};

use futures::future::LocalBoxFuture;
use tidegate_edge_transport::upstream::UpstreamPools;
use tidegate_model::api::KubernetesPort;

use super::{
    grace::WithGracePeriod,
    port::PortSelector,
    services::{ServicePort, Services},
    slices::Slices,
    transport::WatchScope,
    watches::{Subscription, Watches},
};
use crate::discovery::{
    Instance,
    provider::{DiscoveryError, Provider},
};

/// One port of a service.
#[derive(Debug, Clone)]
pub(crate) struct KubernetesSource {
    pub(in crate::discovery) scope: WatchScope,
    pub(in crate::discovery) service: Box<str>,
    pub(in crate::discovery) port: KubernetesPort,
}

/// The running watches.
#[derive(Default)]
pub(crate) struct KubernetesWatches {
    slices: Watches<Slices>,
    services: Watches<Services>,
}

impl KubernetesWatches {
    /// Returns a provider for `source`. Its watches start on the current local runtime, unless they are running.
    pub(in crate::discovery) fn subscribe(
        &self,
        source: &KubernetesSource,
        pools: &UpstreamPools,
    ) -> Box<dyn Provider> {
        let needs_services = matches!(source.port, KubernetesPort::OfService(_));
        Box::new(WithGracePeriod::new(Subscriber {
            slices: self.slices.subscribe(&source.scope, pools),
            services: needs_services.then(|| self.services.subscribe(&source.scope, pools)),
            source: source.clone(),
            generation: 0,
            version: None,
        }))
    }
}

struct Subscriber {
    source: KubernetesSource,
    slices: Subscription<Slices>,
    services: Option<Subscription<Services>>,
    /// The sum of the generations of the caches that was last reported.
    generation: u64,
    /// The version of the slices, and the port of the Service, that were last reported.
    version: Option<(u64, Option<Rc<ServicePort>>)>,
}

impl Subscriber {
    /// Returns what has not been reported yet.
    fn take_change(&mut self) -> Option<Result<Vec<Instance>, DiscoveryError>> {
        let KubernetesSource { service, port, .. } = &self.source;
        let slices = self.slices.cache.borrow_and_update();
        let services = self.services.as_mut();
        let services = services.map(|it| it.cache.borrow_and_update());
        let service_port = match (&services, port) {
            (Some(cache), KubernetesPort::OfService(number)) => {
                let listed = cache.objects.as_ref();
                listed.map(|it| it.port(service, *number).cloned())
            }
            _ => Some(None),
        };
        let version = slices.objects.as_ref().map(|it| it.version(service));
        let version = version.zip(service_port);
        let is_unchanged = std::mem::replace(&mut self.version, version) == self.version;
        let generation = slices.generation + services.as_ref().map_or(0, |it| it.generation);
        let failure = slices.failure.as_ref();
        match failure.or_else(|| services.as_ref()?.failure.as_ref()) {
            _ if is_unchanged && self.generation == generation => return None,
            Some(failure) if is_unchanged => {
                self.generation = generation;
                return Some(Err(DiscoveryError::Watch(failure.clone())));
            }
            // The last known endpoints come first, and the failure with the next call.
            Some(_) => {}
            None => self.generation = generation,
        }
        let selector = match (port, &self.version.as_ref()?.1) {
            (KubernetesPort::OfSlices(name), _) => PortSelector::OfSlices(name.as_deref()),
            (KubernetesPort::OfService(_), Some(port)) => PortSelector::OfService(port),
            (KubernetesPort::OfService(_), None) => return Some(Ok(Vec::new())),
        };
        Some(slices.objects.as_ref()?.instances(service, selector))
    }

    /// Waits for a change of a cache. Returns whether the watches are still running.
    async fn changed(&mut self) -> bool {
        let services = async {
            match &mut self.services {
                Some(services) => services.cache.changed().await,
                None => pending().await,
            }
        };
        tokio::select! {
            result = self.slices.cache.changed() => result.is_ok(),
            result = services => result.is_ok(),
        }
    }
}

impl Provider for Subscriber {
    fn next(&mut self) -> LocalBoxFuture<'_, Result<Vec<Instance>, DiscoveryError>> {
        Box::pin(async move {
            loop {
                if let Some(change) = self.take_change() {
                    return change;
                }
                if !self.changed().await {
                    return Err(DiscoveryError::Watch("the watch has stopped".to_owned()));
                }
            }
        })
    }

    fn needs_backoff(&self) -> bool {
        false
    }
}
