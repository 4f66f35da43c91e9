//! The check of an API as it runs: with its plans' flows, its shared policy groups and the organisation's flows.
//!
//! `steps` lists every step with its place, `rules` judges one by its policy's declaration, and `verdict` addresses
//! the findings. A rule therefore holds for a step wherever it is written.

mod organization;
mod rules;
mod steps;
#[cfg(test)]
mod tests;
mod verdict;

pub use steps::SharedFlows;
pub(super) use verdict::check_alone;
pub use verdict::{ExpandedCheck, Verdict, check_expanded};
