//! Converts between the three enums for the kind of an asset: those of the model, the state and the protocol.

use tidegate_model::{AssetKind, Kind};
use tidegate_proto::admin::v1 as proto;
use tidegate_state::AssetKind as StoredKind;

use crate::AdminError;

/// Converts the state machine's kind of an asset.
pub fn model_kind(stored: StoredKind) -> Option<AssetKind> {
    AssetKind::ALL
        .into_iter()
        .find(|kind| stored_kind(*kind) == stored)
}

/// Converts an asset kind to that of the state machine.
pub const fn stored_kind(kind: AssetKind) -> StoredKind {
    match kind {
        AssetKind::SharedPolicyGroup => StoredKind::SharedPolicyGroup,
        AssetKind::Dictionary => StoredKind::Dictionary,
        AssetKind::Organization => StoredKind::Organization,
    }
}

/// Returns the kind of a stored asset. The state machine stores none without a kind.
pub fn asset_kind(stored: StoredKind) -> Kind {
    model_kind(stored).map_or(Kind::Organization, AssetKind::kind)
}

pub fn kind_of(kind: proto::AssetKind) -> Result<AssetKind, AdminError> {
    match kind {
        proto::AssetKind::SharedPolicyGroup => Ok(AssetKind::SharedPolicyGroup),
        proto::AssetKind::Dictionary => Ok(AssetKind::Dictionary),
        proto::AssetKind::Organization => Ok(AssetKind::Organization),
        proto::AssetKind::Unspecified => Err(AdminError::field("kind", "a kind of asset")),
    }
}

pub fn proto_kind(kind: AssetKind) -> proto::AssetKind {
    match kind {
        AssetKind::SharedPolicyGroup => proto::AssetKind::SharedPolicyGroup,
        AssetKind::Dictionary => proto::AssetKind::Dictionary,
        AssetKind::Organization => proto::AssetKind::Organization,
    }
}
