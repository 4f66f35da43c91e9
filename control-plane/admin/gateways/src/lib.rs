//! The kinds `Gateway` and `Route`.
//!
//! Each belongs to the sharding tag with which its name begins, and only edges that name this tag get it. Neither is deployed:
//! [`PublishRoutes`] derives the object for edges in the write that stores the document. A route's object also has the IDs of the
//! APIs that its rules are bound to, so it is published again when an API or a consent comes or goes. Only a bound rule is protected.
//!
//! References may dangle, and [`routing_status`] reports them. A tag can have thousands of routes, so writes and status read one
//! derived index instead of the documents.

#![allow(
    clippy::missing_errors_doc,
    missing_debug_implementations,
    reason = "only a node uses this crate, and every failure is an `AdminError`"
)]

mod api_routes;
mod binder;
mod binding;
mod consents;
mod data_migration;
mod gateway_summary;
mod impact;
mod index;
mod keyless_ids;
mod keys;
mod kind;
mod leader;
mod lost_requests;
mod notices;
mod publish;
mod references;
mod rights;
mod routes_by_host;
mod routes_by_path;
mod rule_summary;
mod sequence;
mod served_hosts;
mod service;
mod status;
mod stored;
mod view;

pub use self::{
    api_routes::{ApiRoutes, RouteAddress},
    data_migration::migrate_routes,
    impact::RoutingImpact,
    kind::RoutingKind,
    leader::{RouteReferences, update_references},
    publish::{PublishRoutes, RoutingNames},
    service::GatewayService,
    status::{failing_apis, gateways_with_expired_certificates, routing_status},
};
