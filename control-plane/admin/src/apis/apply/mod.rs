//! Applies documents as drafts, atomically: computes the outcome of each, all violations, and the
//! operations.

mod api;
mod asset_documents;
mod batch;
pub(super) mod contents;
mod dry_run;
mod identity;
mod import;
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
    batch::DeployOutcome,
    dry_run::{after as state_after, merge as merge_write},
};
pub(super) use self::{
    batch::prepare,
    request::{ParsedApply, parse},
    response::{complete, updated_applications},
};
