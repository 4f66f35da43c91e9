//! Where analytics are stored, and for how long.

use crate::{OpenSearchSettings, Retention};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    pub backend: Backend,
    pub retention: Retention,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Backend {
    /// SQLite files in the data directory of each node.
    Embedded,
    /// OpenSearch or Elasticsearch.
    OpenSearch(OpenSearchSettings),
}
