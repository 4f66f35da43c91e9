//! The operator API, `tidegate.admin.v1`: one folder per noun, and what they share.
//!
//! A read runs on a consistent view after a read-index round. A write is decided on what the leader has applied and
//! proposed with the revisions it relied on; when one of them moved it is decided again.
//!
//! [`routes`] builds all services, including the gRPC front of joining. The crate opens no port and reads no settings.

mod apis;
mod applications;
mod assets;
mod await_propagation;
mod call;
mod client_address;
mod cluster;
mod debug;
mod document_text;
mod edges;
mod entitlement;
mod error;
mod etag;
mod join;
mod lookup;
mod mint;
mod page;
mod quotas;
mod resource;
mod routes;
mod store;
mod subscriptions;
mod tokens;
mod watch;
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
    mint::Mint,
    page::Page,
    store::{Committed, PreparedWrite, Store},
    tokens::has_joined_with,
};
