//! Kubernetes: the watcher of `kube` lists and watches the EndpointSlices of a service, through the edge's upstream
//! client.

mod provider;
mod slices;
#[cfg(test)]
mod tests;
mod token;
mod transport;

pub(crate) use self::provider::KubernetesSource;
pub(super) use self::{provider::Kubernetes, transport::RESPONSE_TIMEOUT};
