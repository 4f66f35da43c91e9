//! `lint`: the checks of `apply`, without a cluster.

mod command;
mod document;
mod relations;
mod report;

pub(super) use command::run;
