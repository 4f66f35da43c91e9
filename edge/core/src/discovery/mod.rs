//! Service discovery for endpoint groups: Consul, Kubernetes or DNS. Source: Gravitee APIM 4.6.
//!
//! ```text
//!             Provider::next            publish              next
//! Consul, … ─────────────────▶ run ────────────────▶ Discovery ◀────── requests
//!  (waits for a change)    (one task per group,   (load balancer, swapped whole)
//!                           backs off on failure)
//! ```
//!
//! The last discovered endpoints stay in use while the source is unreachable. A group's task runs
//! on the endpoint watcher thread ([`crate::watch`]) and exits when the group is undeployed.
//!
//! Activation never waits for a source, because a view also carries revocations and other APIs. Instead, the clients of
//! a new group wait for its first query ([`CompiledGroup::wait_for_endpoints`]).

mod api_client;
mod consul;
mod dns;
mod factory;
mod groups;
mod instance;
mod kubernetes;
mod membership;
mod provider;
mod run;
mod source;
mod state;
mod status;
#[cfg(test)]
mod tests;

pub use self::{
    factory::EndpointFactory,
    groups::DiscoveredGroup,
    instance::{INSTANCES_MAX, Instance},
    membership::CompiledGroup,
    state::{ActiveEndpoints, Change, Discovery, DiscoveryStatus, GroupSpec},
    status::{DiscoveryReport, InstanceReport},
};
pub(crate) use self::{
    kubernetes::KubernetesWatches, run::run, source::Source, state::DiscoveryHandle,
};
