//! Kubernetes: the watcher of `kube` lists and watches the EndpointSlices of a namespace, through the edge's upstream
//! client. All groups with the same server, credentials and namespace read one cache.

mod port;
mod provider;
mod reflector;
mod slices;
#[cfg(test)]
mod tests;
mod token;
mod transport;

pub(super) use self::transport::{RESPONSE_TIMEOUT, WatchScope};
pub(crate) use self::{
    port::PortSelector,
    provider::{KubernetesSource, SliceWatches},
};
