//! Kubernetes: the watcher of `kube` lists and watches the EndpointSlices of a namespace, and for routes its Services,
//! through the edge's upstream client. All groups with the same server, credentials and namespace read one cache of each.

mod grace;
mod port;
mod provider;
mod reflector;
mod services;
mod slices;
#[cfg(test)]
mod tests;
mod token;
mod transport;
mod watches;

pub(crate) use self::provider::{KubernetesSource, KubernetesWatches};
pub(super) use self::transport::{RESPONSE_TIMEOUT, WatchScope};
