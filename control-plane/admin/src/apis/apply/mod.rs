//! Applies documents as drafts, atomically: computes the outcome of each, all violations, and the
//! operations.

mod api;
mod asset_documents;
mod batch;
mod dry_run;
mod identity;
#[cfg(test)]
mod plain_tests;
mod properties;
mod prune;
mod request;
mod resources;
mod response;
mod subscription_documents;

pub(crate) use self::{batch::DeployOutcome, dry_run::after as state_after};
pub(super) use self::{
    batch::prepare,
    request::{ParsedApply, parse},
    response::{complete, updated_applications},
};
