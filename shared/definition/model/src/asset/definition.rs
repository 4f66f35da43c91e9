//! An asset and how it is read from its canonical document.

use serde_json::Value;

use super::{
    dictionary::Dictionary, group::SharedPolicyGroup, kind::AssetKind, organization::Organization,
};
use crate::{
    limits,
    read::{JsonCursor, ViolationCollector},
    violation::Violation,
};

/// Maximum total size in bytes of a dictionary's entries, or of an API's dynamic properties. Every
/// edge holds them in memory.
pub const ENTRIES_BYTES_MAX: usize = 1024 * 1024;

/// One asset.
#[derive(Debug, Clone, PartialEq)]
pub enum Asset {
    /// Steps that several APIs run.
    SharedPolicyGroup(SharedPolicyGroup),
    /// Values that expressions read.
    Dictionary(Dictionary),
    /// Flows around those of every API.
    Organization(Organization),
}

impl Asset {
    /// Reads and checks a canonical document.
    ///
    /// # Errors
    /// Lists every violation, at most 200.
    pub fn from_canonical(kind: AssetKind, document: &Value) -> Result<Self, Vec<Violation>> {
        let collector = ViolationCollector::default();
        let at = JsonCursor::root(document, &collector);
        let asset = match kind {
            AssetKind::SharedPolicyGroup => {
                SharedPolicyGroup::read(&at).map(Self::SharedPolicyGroup)
            }
            AssetKind::Dictionary => Dictionary::read(&at).map(Self::Dictionary),
            AssetKind::Organization => Organization::read(&at).map(Self::Organization),
        };
        match (asset, collector) {
            (Some(asset), collector) => collector.finish(asset),
            (None, collector) => Err(collector.finish(()).err().unwrap_or_default()),
        }
    }

    /// Returns the asset's kind.
    #[must_use]
    pub const fn kind(&self) -> AssetKind {
        match self {
            Self::SharedPolicyGroup(_) => AssetKind::SharedPolicyGroup,
            Self::Dictionary(_) => AssetKind::Dictionary,
            Self::Organization(_) => AssetKind::Organization,
        }
    }
}

/// Reads the identifier in `field`; empty if absent.
pub(super) fn identifier(at: &JsonCursor<'_>, field: &str) -> String {
    let text = at.text(field, limits::NAME).unwrap_or_default();
    if !text.is_empty()
        && let Err(error) = crate::ApiId::parse(text.as_str())
        && let Some(found) = at.field(field)
    {
        found.fail(format!("an identifier: {error}"));
    }
    text
}
