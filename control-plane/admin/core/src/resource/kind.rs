//! A kind of resource, as the services store it.

use bytes::Bytes;
use prost::Message as _;
use serde_json::Value;
use tidegate_model::{
    Kind,
    document::{DocumentFormat, ExportInfo, export_manifest},
};
use tidegate_state::{Collection, EnvironmentId, NamedRecord as _, StateReader};

use crate::{AdminError, PreparedWrite, etag};

/// The stored record of a kind.
pub type Record<K> = <<K as ResourceType>::Collection as Collection>::Record;

/// The names, the storage and the write hooks of a kind.
pub trait ResourceType: Copy + Send + Sync + 'static {
    type Collection: Collection;

    /// Returns whether a request may name a resource by a secondary key.
    fn is_found_by_key(self) -> bool {
        false
    }

    fn collection(self) -> Self::Collection;

    fn kind(self) -> Kind;

    /// Returns its name in errors and file names.
    fn name(self) -> &'static str {
        self.kind().name()
    }

    /// Returns the `kind` of its manifests.
    fn manifest_kind(self) -> &'static str {
        self.kind().manifest_kind()
    }

    /// Returns the canonical JSON document of a record. Kinds without one have no diff and no manager, and are never pruned.
    fn document(self, record: &Record<Self>) -> Option<&Bytes>;

    /// Runs after the put was added to the prepared write. May add to the write, or reject it.
    fn on_put(
        self,
        _state: &dyn StateReader,
        _decision: &mut PreparedWrite,
        _environment: &EnvironmentId,
        _before: Option<&Record<Self>>,
        _record: &Record<Self>,
    ) -> Result<(), AdminError> {
        Ok(())
    }

    /// Runs before the deletion is added to the prepared write. May add to the write, or reject it.
    fn on_delete(
        self,
        _state: &dyn StateReader,
        _decision: &mut PreparedWrite,
        _environment: &EnvironmentId,
        _record: &Record<Self>,
    ) -> Result<(), AdminError> {
        Ok(())
    }

    /// Writes a canonical document in a format. Returns `None` if the format has no such kind.
    fn export(
        self,
        canonical: &Value,
        spelling: DocumentFormat,
        info: &ExportInfo,
    ) -> Option<String> {
        export_manifest(self.manifest_kind(), canonical, info)
            .filter(|_| spelling == DocumentFormat::Native)
    }

    /// Returns the etag of a record: a digest of its document if it has one, so that deployments do not change it.
    fn etag(self, record: &Record<Self>) -> String {
        match self.document(record) {
            Some(document) => etag::of(&[document]),
            None => etag::of(&[&record.encode_to_vec()]),
        }
    }

    /// Parses the document of a record.
    fn canonical(self, record: &Record<Self>) -> Result<Option<Value>, AdminError> {
        let parsed = self
            .document(record)
            .map(|json| serde_json::from_slice(json));
        let corrupt = |error| AdminError::Internal(format!("draft of {}: {error}", record.id()));
        parsed.transpose().map_err(corrupt)
    }

    /// Fails with a conflict unless `if_match` is empty or the etag of `record`.
    fn check_etag(self, record: &Record<Self>, if_match: &str) -> Result<(), AdminError> {
        let what = format!("{} {:?}", self.name(), record.name());
        etag::check(&what, self.etag(record), if_match)
    }
}
