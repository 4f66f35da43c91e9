//! Records what the plans, flows and steps of an API do while one request is traced.
//!
//! The recording parts are compiled into the traced API only: the requests of clients never meet them.

mod change;
mod entries;
mod recorder;
mod step;

pub use self::{
    entries::{Change, FailureTrace, FlowTrace, StepOutcome, StepTrace},
    recorder::{Record, Recorder},
};
pub(crate) use self::{recorder::FlowRecorder, step::StepRecorder};
