//! Scores the stored APIs and their pages.
//!
//! A score depends only on a draft, its pages and the [`Rules`] of its environment, so it is not replicated. Each node
//! computes it on demand, and its [`Scorer`] caches it under a digest of those inputs, so it is never out of date.

#![warn(missing_docs)]

mod job;
mod report;
mod rules;
mod scorer;
mod stored;

pub use job::{Job, ScoreKey};
pub use report::overview;
pub use rules::Rules;
pub use scorer::{Scorer, ScorerError};
pub use stored::{
    FUNCTIONS, FUNCTIONS_MAX, PAGES, PAGES_MAX, RULESETS, RULESETS_MAX, page_key, pages_of,
};
