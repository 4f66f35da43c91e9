//! The operator API, `tidegate.admin.v1`: one module per resource, plus shared helpers.
//!
//! A read runs on a consistent snapshot after a read-index round. A write is prepared from the
//! leader's applied state and proposed with the revisions it read; if one of them has changed, it
//! is prepared again. The store authorises both, and adds audit records to writes.
//!
//! [`routes()`] builds all services, including the gRPC join service. The crate opens no port and
//! reads no settings.

mod alerts;
mod analytics;
mod apis;
mod applications;
mod assets;
mod audit;
mod authorization;
mod await_propagation;
mod broadcasts;
mod call;
mod catalog;
mod categories;
mod client_address;
mod cluster;
mod dashboards;
mod debug;
mod deployment_spans;
mod document_text;
mod edges;
mod entitlement;
mod environments;
mod error;
mod etag;
mod inbox;
mod isolation;
mod join;
mod login;
mod lookup;
mod media;
mod members;
mod mint;
mod monitoring;
mod notifiers;
mod page;
mod pages;
mod portal;
mod quotas;
mod resource;
mod reviews;
mod rollouts;
mod routes;
mod scores;
mod store;
mod subscriptions;
mod tokens;
mod users;
mod watch;
mod webhooks;
mod write_queue;
mod write_rules;

pub use self::{
    apis::{InvalidDomains, RestrictedDomains},
    audit::{AuditExport, AuditLine, AuditSettings},
    call::ENVIRONMENT_DEFAULT,
    login::{ClaimMapping, ClaimRule, LoginSettings, OidcLogin, OidcUsers},
    monitoring::States,
    portal::PortalSettings,
    routes::{AdminParts, routes},
    tokens::long_lived_join_tokens,
    webhooks::WebhookStatus,
};
use self::{
    call::{Call, IdempotentRequest, bounded, bounded_name, environment},
    error::{AdminError, EditConflict},
    mint::SecretDeriver,
    page::Page,
    store::{Committed, PreparedWrite, Store},
    tokens::has_joined_with,
};
