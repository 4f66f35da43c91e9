//! How assets are named, stored and exported.

use bytes::Bytes;
use serde_json::Value;
use tidegate_model::{
    AssetKind,
    document::{DocumentFormat, ExportInfo, export_asset},
};
use tidegate_state::{AssetKind as StoredKind, AssetRecord};

use crate::resource::Kind;

impl Kind for AssetKind {
    type Collection = StoredKind;

    fn is_found_by_key(self) -> bool {
        true
    }

    fn collection(self) -> StoredKind {
        stored_kind(self)
    }

    fn name(self) -> &'static str {
        self.as_str()
    }

    fn manifest_kind(self) -> &'static str {
        AssetKind::manifest_kind(self)
    }

    fn document(self, record: &AssetRecord) -> Option<&Bytes> {
        Some(&record.document)
    }

    fn export(
        self,
        canonical: &Value,
        spelling: DocumentFormat,
        metadata: &ExportInfo,
    ) -> Option<String> {
        export_asset(self, canonical, spelling, metadata)
    }
}

/// Converts the state machine's kind of an asset.
pub(crate) fn model_kind(stored: StoredKind) -> Option<AssetKind> {
    AssetKind::ALL
        .into_iter()
        .find(|kind| stored_kind(*kind) == stored)
}

/// Converts an asset kind to that of the state machine.
pub(crate) const fn stored_kind(kind: AssetKind) -> StoredKind {
    match kind {
        AssetKind::SharedPolicyGroup => StoredKind::SharedPolicyGroup,
        AssetKind::Dictionary => StoredKind::Dictionary,
        AssetKind::Organization => StoredKind::Organization,
    }
}
