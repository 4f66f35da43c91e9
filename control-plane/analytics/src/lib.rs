//! Stores what edges count and log, and queries it. Nothing here passes through Raft.
//!
//! - `ingest` takes batches from edges, `rows` splits their rollups into the tables of `schema`,
//!   and a `Store` keeps them: `sqlite` on this node, or `opensearch` for all nodes.
//! - With SQLite, `reader` merges the results of all nodes, and `handoff` passes a repeated batch
//!   to the node that may already have it.
//! - `report` makes totals, series and top lists of those results.
//!
//! The crate does not know users: callers confine each query to what its user may see.

mod analytics;
mod condition;
mod coverage;
mod csv;
mod error;
mod handoff;
mod ingest;
mod opensearch;
mod peer;
mod peer_service;
mod range;
mod report;
mod retention;
mod rows;
mod schema;
mod settings;
mod sqlite;
mod store;

pub use self::{
    analytics::{Activity, Analytics},
    csv::to_csv,
    error::{InvalidQuery, SettingsError, StoreError},
    ingest::service as ingest_service,
    opensearch::{OpenSearch, OpenSearchSettings},
    peer_service::service as peer_service,
    report::{Partial, ReportQuery},
    retention::Retention,
    settings::{Backend, Settings},
    sqlite::Sqlite,
    store::Store,
};
