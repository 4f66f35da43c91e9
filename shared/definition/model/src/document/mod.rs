//! Definitions as files: the spellings they come in, and the canonical document they all mean.
//!
//! Reading goes bytes → JSON values (`source`) → canonical documents (`spelling`); writing goes back. The
//! canonical document is the runtime spelling: lower-case labels, plans and pages as lists, plugin configuration as
//! objects, every unknown member kept where it was.

mod canonical;
mod managed;
mod members;
mod parse;
mod plain;
mod resource;
mod source;
mod spelling;
mod subscription;
#[cfg(test)]
mod tests;
mod types;
mod v2;
mod yaml;

pub use managed::{manage, managed_by};
pub use members::unknown_security_settings;
pub(crate) use parse::parse_single;
pub use parse::{parse_source, parse_value, parse_values, unsupported};
pub use plain::{Manifest, PlainDocument, PlainKind, export_manifest};
pub use resource::{ResourceDocument, resolve_references};
pub use source::{DEPTH_MAX, SOURCE_BYTES_MAX, SourceOptions};
pub use spelling::{entry_key, export, export_application, export_asset};
pub use subscription::{ObjectName, SubscriptionDocument};
pub use types::{
    ApiDocument, ApplicationDocument, AssetDocument, ExportFacts, SourceDocument, Spelling,
};
pub use yaml::to_yaml;
