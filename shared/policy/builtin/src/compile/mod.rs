//! Compiles the steps of a definition into a chain.

mod config_errors;
mod denial;
mod deny_only;
mod safeguard;
mod steps;

pub(crate) use config_errors::collect_errors;
pub use denial::denies_access;
pub use safeguard::Safeguard;
pub use steps::{StepLocation, StepWrapper, compile_steps, compile_wrapped_steps};
pub(crate) use steps::{
    compile_condition, configuration_violation, is_skipped, step_violations, undeployable_step,
};
