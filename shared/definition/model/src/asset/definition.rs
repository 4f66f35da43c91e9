//! An asset and how it is read from its canonical document.

use serde_json::Value;

use super::{
    dictionary::Dictionary, group::SharedPolicyGroup, kind::AssetKind, organization::Organization,
};
use crate::{
    limits,
    read::{At, Findings},
    violation::Violation,
};

/// Most bytes of the keys and values of a dictionary, or of the dynamic properties of an API: every edge keeps them.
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
        let findings = Findings::default();
        let at = At::root(document, &findings);
        let asset = match kind {
            AssetKind::SharedPolicyGroup => {
                SharedPolicyGroup::read(&at).map(Self::SharedPolicyGroup)
            }
            AssetKind::Dictionary => Dictionary::read(&at).map(Self::Dictionary),
            AssetKind::Organization => Organization::read(&at).map(Self::Organization),
        };
        match (asset, findings) {
            (Some(asset), findings) => findings.finish(asset),
            (None, findings) => Err(findings.finish(()).err().unwrap_or_default()),
        }
    }

    /// What it is.
    #[must_use]
    pub const fn kind(&self) -> AssetKind {
        match self {
            Self::SharedPolicyGroup(_) => AssetKind::SharedPolicyGroup,
            Self::Dictionary(_) => AssetKind::Dictionary,
            Self::Organization(_) => AssetKind::Organization,
        }
    }
}

/// The identifier in `member`; empty when there is none.
pub(super) fn identifier(at: &At<'_>, member: &str) -> String {
    let text = at.text(member, limits::NAME).unwrap_or_default();
    if !text.is_empty()
        && let Err(error) = crate::id::ApiId::parse(text.as_str())
        && let Some(found) = at.member(member)
    {
        found.fail(format!("an identifier: {error}"));
    }
    text
}
