//! Applies documents as drafts, atomically: computes the outcome of each, all violations, and the
//! operations.

mod access;
mod api;
mod asset_documents;
mod batch;
pub(super) mod contents;
mod dry_run;
mod identity;
mod import;
mod media;
mod nesting;
#[cfg(test)]
mod plain_tests;
mod properties;
mod prune;
mod request;
mod resources;
mod response;
mod subscription_documents;
mod terms;

pub(crate) use self::{
    batch::{DeployOutcome, prepare},
    dry_run::{after as state_after, merge as merge_write},
    request::{ParsedApply, parse},
};

pub(super) use self::response::{complete, updated_applications};
