//! Tidegate's domain model as plain data: definitions, their document formats and their validation.
//!
//! No I/O, async, clock, randomness or wire format. The canonical JSON document is the source of
//! truth for a definition; [`api::Api`] is a typed view of it.

#![warn(missing_docs)]

pub mod access;
pub mod alert;
pub mod api;
pub mod asset;
pub mod audit_event;
pub mod category;
pub mod certificate;
mod codes;
pub mod config_snapshot;
pub mod dashboard;
pub mod data_migration;
pub mod declared_kinds;
mod definition_text;
pub mod deployed_part;
pub mod deployment;
pub mod document;
pub mod edge_requirement;
mod edition;
mod error_kind;
pub mod field_docs;
pub mod gateway;
mod id;
pub mod kind;
mod known_clusters;
pub mod lenient;
pub mod limits;
pub mod manifests;
pub mod media;
pub mod money;
pub mod notifier;
mod openapi;
pub mod outline;
pub mod page;
mod permission;
pub mod portal;
mod read;
pub mod reference;
pub mod rollout;
mod rotated_keys;
pub mod ruleset;
mod schedule;
pub mod schema;
mod secret;
mod secret_name;
mod sharding_tags;
pub mod short_forms;
mod slug;
mod spelling;
mod status_range;
mod switch_times;
pub mod tags;
pub mod test_suite;
pub mod text;
pub mod timestamp;
pub mod validate;
mod violation;
pub mod webhook;

pub use api::Api;
pub use asset::{Asset, AssetKind};
pub use codes::NoticeSeverity;
pub use codes::{ErrorCode, FindingCode, NoticeCode};
pub use config_snapshot::{
    ApiObject, ConfigSnapshot, DictionaryObject, KeyObject, Messaging, ObjectKind,
    OrganizationObject, PropertiesObject, SECRET_PENDING, SECRET_UNAVAILABLE, SharedObjects,
    SharedPolicyGroupObject, SubscriptionObject,
};
pub use definition_text::{DefinitionText, RECORD_ENCRYPTION, mentions_secrets};
pub use deployment::{Difference, differences, out_of_sync};
pub use document::{
    ApiDocument, ApplicationDocument, AssetDocument, DocumentFormat, ExportInfo, SourceDocument,
    export, export_application, export_asset, parse_source, parse_value,
};
pub use edition::Edition;
pub use error_kind::{ErrorKind, ErrorSource};
pub use id::{DeploymentNumber, Epoch, NameError, Revision, check_name};
pub use kind::Kind;
pub use known_clusters::{KnownCluster, KnownClusters};
pub use openapi::{OPENAPI_BYTES_MAX, OpenapiImport, import_openapi, openapi, parse_openapi};
pub use read::{field_path, is_same_label, without_query_values};
pub use rotated_keys::RotatedKeys;
pub use schedule::{Schedule, ScheduleError};
pub use secret::Secret;
pub use secret_name::SecretName;
pub use slug::{path_slug, slug};
pub use spelling::nearest;
pub use status_range::StatusRange;
pub use switch_times::{ProducerTags, SwitchTimes};
pub use tags::{ShardingTags, TagError, TagSelector};
pub use tidegate_id::{
    ApiId, ApplicationId, EdgeId, EnvironmentId, ID_CHARACTERS_MAX, IdError, KeyId, PlanId,
    SubscriptionId, UserId,
};
pub use tidegate_release as release;
pub use validate::{ListenerClaim, deployable, listener_claims, validate_api};
pub use violation::{Notice, Violation};
