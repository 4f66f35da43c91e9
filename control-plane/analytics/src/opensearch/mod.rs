//! The store on OpenSearch or Elasticsearch, through the REST API that both have.
//!
//! Rollups and log records each have an index per day. The ID of a document follows from its
//! batch, so a batch that is repeated, to whichever node, adds nothing.

mod client;
mod documents;
mod indices;
mod queries;
mod settings;
mod store;

pub use self::{settings::OpenSearchSettings, store::OpenSearch};
