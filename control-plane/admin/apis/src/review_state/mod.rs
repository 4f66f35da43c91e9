//! The state of the review of each draft. The governance crate changes and enforces it.

mod filter;
mod groups;
mod record;

pub(crate) use self::{filter::ReviewFilter, record::state_name};
pub use self::{
    groups::{of_draft, version},
    record::{REVIEWS, Review, State, require_reviewer},
};
