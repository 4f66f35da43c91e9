//! What the APIs of an environment share: policy groups, dictionaries, and the flows of the organisation.
//!
//! Each is read from its canonical document, as an [`Api`](crate::Api) is from its own. Source: Gravitee
//! APIM 4.6.

mod definition;
mod dictionary;
mod feed;
mod group;
mod kind;
mod organization;
#[cfg(test)]
mod tests;

pub use definition::{Asset, ENTRIES_BYTES_MAX};
pub use dictionary::{Dictionary, DictionarySource};
pub use feed::{Feed, FeedSchedule, HTTP_DYNAMIC_PROPERTIES};
pub use group::{GroupPhase, SharedPolicyGroup};
pub use kind::{AssetKind, UnknownAssetKind};
pub use organization::{ORGANIZATION_ID, Organization};
