//! Finds the endpoints of groups whose definition asks for it: in a Consul catalog, behind a Kubernetes
//! service, by DNS records. Source: Gravitee APIM 4.6.
//!
//! ```text
//!             Provider::next            publish              next
//! Consul, … ─────────────────▶ run ────────────────▶ Discovery ◀────── requests
//!  (waits for a change)    (one task per group,   (load balancer, swapped whole)
//!                           backs off on failure)
//! ```
//!
//! What was found last stays in use while its source cannot be reached. The task of a group belongs to
//! the thread that watches endpoints ([`crate::watch`]) and ends when the group is undeployed.

mod api_client;
mod blueprint;
mod consul;
mod dns;
mod groups;
mod instance;
mod kubernetes;
mod provider;
mod report;
mod run;
mod source;
mod state;
#[cfg(test)]
mod tests;

pub use self::{
    blueprint::Blueprint,
    groups::DiscoveredGroup,
    instance::{INSTANCES_MAX, Instance},
    report::{DiscoveryMetrics, DiscoveryReport, InstanceReport, report},
    state::{Active, Change, Discovery, DiscoveryStatus, GroupPlan},
};
pub(crate) use self::{run::run, source::Source, state::Followed};
