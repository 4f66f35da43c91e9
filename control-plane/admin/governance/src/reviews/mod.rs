//! Reviews of drafts, in environments that require them.

mod enforce;
mod service;

pub use self::{
    enforce::{RequiredReviews, ReviewRules},
    service::ReviewService,
};
