//! Applies documents as drafts, atomically: computes the outcome of each, all violations, and the
//! operations.

mod access;
mod adoption;
mod api;
mod applied;
mod asset_documents;
mod batch;
mod claims;
mod conflicts;
pub(super) mod contents;
mod creator;
mod denied;
mod exclusions;
mod identity;
mod impact;
mod import;
mod lines;
mod live;
mod managed;
mod media;
mod members;
mod nesting;
#[cfg(test)]
mod plain_tests;
mod promoted;
mod properties;
mod prune;
mod removed_plans;
mod removed_subscriptions;
mod replaced;
mod request;
mod resources;
mod response;
mod safe_defaults;
mod split;
mod subscription_documents;
mod terms;
#[cfg(test)]
pub(crate) mod test_kinds;

pub use self::{
    applied::recorded_manager,
    batch::prepare,
    request::{DiffOptions, parse},
    resources::Pending,
};
pub(crate) use self::{
    members::entry_name,
    request::ParsedApply,
    response::{complete, updated_applications},
    split::Step,
};
