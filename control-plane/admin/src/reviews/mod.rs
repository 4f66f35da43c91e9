//! Reviews of drafts, in environments that require them.

mod enforce;
mod groups;
mod record;
mod service;

pub(crate) use self::{
    enforce::enforce,
    record::{REVIEWS, Review, State, is_required, state_name},
    service::ReviewService,
};
