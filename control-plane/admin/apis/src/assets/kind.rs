//! How assets are named, stored and exported.

use std::fmt::Debug;

use bytes::Bytes;
use serde_json::Value;
use tidegate_control_admin_core::{asset_kinds::stored_kind, resource::ResourceType};
use tidegate_model::{
    AssetKind, Kind,
    document::{DocumentFormat, ExportInfo, export_asset},
};
use tidegate_state::{AssetKind as StoredKind, AssetRecord};

/// One kind of assets, as the generic functions take it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Assets(pub AssetKind);

impl ResourceType for Assets {
    type Collection = StoredKind;

    fn is_found_by_key(self) -> bool {
        true
    }

    fn collection(self) -> StoredKind {
        stored_kind(self.0)
    }

    fn kind(self) -> Kind {
        self.0.kind()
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
        let mut explicit = canonical.clone();
        tidegate_check::edition::spell_out_old_defaults(self.0.kind(), &mut explicit);
        export_asset(self.0, &explicit, spelling, metadata)
    }
}
