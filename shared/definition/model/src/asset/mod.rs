//! Assets shared by the APIs of an environment: policy groups, dictionaries and organisation flows.
//!
//! Each is read from its canonical document, like an [`Api`](crate::Api). Source: Gravitee APIM
//! 4.6.

mod definition;
mod dictionary;
mod dynamic_source;
pub(crate) mod fields;
mod group;
mod kind;
mod organization;
#[cfg(test)]
mod tests;

pub use crate::api::fields::HTTP_DYNAMIC_PROPERTIES;
pub use definition::{Asset, ENTRIES_BYTES_MAX};
pub use dictionary::{Dictionary, DictionarySource};
pub use dynamic_source::{DynamicValueSource, FetchSchedule};
pub use group::{GroupPhase, SharedPolicyGroup};
pub use kind::{AssetKind, UnknownAssetKind};
pub use organization::{ORGANIZATION_ID, Organization};
