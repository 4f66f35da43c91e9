//! The check of an API as it runs: with its plans' flows, its shared policy groups and the organisation's flows.
//!
//! `steps` lists every step with its place, `rules` judges one by its policy's declaration, and `verdict` addresses
//! the findings. A rule therefore holds for a step wherever it is written.

mod audience;
mod before_plans;
mod budgets;
mod comparisons;
mod counters;
mod decoding;
mod encryption;
mod grpc_targets;
mod llm_plans;
mod organization;
mod overrides;
mod plain_patterns;
mod record_steps;
mod renamings;
mod routes;
mod rules;
mod searches;
mod steps;
#[cfg(test)]
mod tests;
mod token_attributes;
mod tool_calls;
mod unnamed_callers;
mod verdict;

pub(super) use before_plans::steps_without_caller;
pub use counters::{UnstatedCounter, unstated_counters};
pub use organization::{listener_paths, selector_with_listener_path};
pub use renamings::avoidable_topics;
pub use steps::SharedFlows;
pub use unnamed_callers::identifying_steps;
pub use verdict::{ExpandedCheck, Verdict, check_alone, check_expanded};
