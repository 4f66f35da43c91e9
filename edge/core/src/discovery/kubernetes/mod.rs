//! Kubernetes: the EndpointSlices of a service are listed once and then watched from the version of the list.

mod provider;
mod slices;
#[cfg(test)]
mod tests;

pub(crate) use self::provider::KubernetesSource;
pub(super) use self::provider::{Kubernetes, RESPONSE_TIMEOUT};
