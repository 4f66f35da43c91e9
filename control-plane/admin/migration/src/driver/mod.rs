//! Decides what a call does to its object, without any I/O.
//!
//! A [`Job`] is one call. Its [`Progress`] names the next stage, [`prepare`] returns the transaction of that stage, and the
//! result of the commit goes back to the progress. Every transaction leaves a state from which a later call can continue.

mod digest;
mod edited;
mod job;
mod needs;
mod progress;
mod put;
mod stages;
#[cfg(test)]
mod tests;
mod transaction;

pub(crate) use self::{
    job::{Job, Migration, Task},
    progress::Progress,
    stages::prepare,
};
