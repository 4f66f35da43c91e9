//! The operator API, `tidegate.admin.v1`: one module per resource, plus shared helpers.
//!
//! A read runs on a consistent snapshot after a read-index round. A write is prepared from the
//! leader's applied state and proposed with the revisions it read; if one of them has changed, it
//! is prepared again.
//!
//! [`routes()`] builds all services, including the gRPC join service. The crate opens no port and
//! reads no settings.

mod apis;
mod applications;
mod assets;
mod await_propagation;
mod call;
mod client_address;
mod cluster;
mod debug;
mod deployment_spans;
mod document_text;
mod edges;
mod entitlement;
mod environments;
mod error;
mod etag;
mod join;
mod lookup;
mod mint;
mod notifiers;
mod page;
mod quotas;
mod resource;
mod routes;
mod store;
mod subscriptions;
mod tokens;
mod watch;
mod webhooks;
mod write_queue;

pub use self::{
    apis::{InvalidDomains, RestrictedDomains},
    call::ENVIRONMENT_DEFAULT,
    routes::{AdminParts, routes},
    tokens::long_lived_join_tokens,
};
use self::{
    call::{Call, IdempotentRequest, bounded, bounded_name, environment},
    error::{AdminError, EditConflict},
    mint::SecretDeriver,
    page::Page,
    store::{Committed, PreparedWrite, Store},
    tokens::has_joined_with,
};
