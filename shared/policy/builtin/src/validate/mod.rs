//! Validation of a whole definition: its configurations when it is saved, and their support when it
//! is deployed.

mod api;
mod asset;
mod deployability;
mod expanded;
mod expressions;
mod findings;
mod flows;
mod guards;
mod resources;
mod variables;

pub use api::validate_api;
pub use asset::{undeployable_asset, validate_asset};
pub use deployability::undeployable;
pub use expanded::{
    ExpandedCheck, SharedFlows, Verdict, avoidable_topics, check_alone, check_expanded,
    identifying_steps, listener_paths, selector_with_listener_path,
};
pub use expanded::{UnstatedCounter, unstated_counters};
pub use flows::phases;
pub use guards::Guards;
pub use resources::resource_types;
pub use variables::{LATER_VARIABLES, LaterVariable, expression_notices, expression_variables};
