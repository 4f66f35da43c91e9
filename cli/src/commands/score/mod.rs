//! `score`: runs a Spectral ruleset on files, without a cluster.

mod command;
mod files;
mod formats;

pub(super) use command::run;
