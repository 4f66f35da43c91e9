//! Storing documents as drafts, all or none: what each becomes, every violation, and the operations.

mod answer;
mod api;
mod batch;
mod identity;
#[cfg(test)]
mod plain_tests;
mod properties;
mod prune;
mod rehearsal;
mod request;
mod resources;
mod shared;
mod subscribed;

pub(crate) use self::batch::Deploys;
pub(super) use self::{
    answer::{complete, updated_applications},
    batch::decide,
    request::parse,
};
