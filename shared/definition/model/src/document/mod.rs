//! Definition files: the supported document formats and the canonical document that they map to.
//!
//! Reading goes bytes → JSON values (`source`) → canonical documents (`formats`); writing is the
//! reverse. The canonical document uses the runtime format: lower-case labels, plans and pages as
//! lists, plugin configuration as objects, and unknown fields preserved.

mod canonical;
pub(crate) mod consumer_fields;
mod differences;
mod fields;
mod formats;
mod gravitee_v2;
mod lines;
mod managed;
mod origins;
mod parse;
mod plain;
mod resource;
mod skipped;
mod source;
mod subscription;
#[cfg(test)]
mod tests;
mod translations;
mod types;
mod yaml;

pub use differences::{ANY_TOKEN_TYPE, ignored_schema_keyword};
pub use fields::{unknown_security_settings, visit_unknown_fields};
pub use formats::{
    entry_key, export, export_application, export_asset, export_for_gravitee, native::API_VERSION,
    recognise,
};
pub use lines::Lines;
pub(crate) use managed::METADATA;
pub use managed::{clear_manager, managed_by, set_manager};
pub use origins::Origins;
pub(crate) use parse::parse_single;
pub use parse::{
    WrittenDocument, ambiguous_numbers, parse_source, parse_value, parse_values, split_file,
    unsupported,
};
pub use plain::{Manifest, PlainDocument, PlainKind, export_manifest};
pub use resource::{ResourceDocument, resolve_references};
pub use skipped::{TEST_KIND, may_have_tests, without_tests};
pub use source::{DEPTH_MAX, SOURCE_BYTES_MAX, SourceOptions, reindent};
pub use subscription::{ObjectName, SubscriptionDocument};
pub use types::{
    ApiDocument, ApplicationDocument, AssetDocument, DocumentFormat, ExportInfo, SourceDocument,
};
pub use yaml::to_yaml;
