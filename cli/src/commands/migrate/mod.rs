//! `tidegate migrate`: moves an environment of Gravitee to the cluster.

mod command;
mod options;
mod progress;
mod report;
mod target;

pub(super) use command::run;
