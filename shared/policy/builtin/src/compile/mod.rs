//! Steps of a definition to a chain.

mod config_errors;
mod steps;

pub(crate) use config_errors::every_fault;
pub use steps::{StepPlace, StepWrapper, compile_steps, compile_wrapped_steps};
pub(crate) use steps::{
    compile_condition, configuration_violation, step_faults, undeployable_step,
};
