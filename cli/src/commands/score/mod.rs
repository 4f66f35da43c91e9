//! `score` and `ruleset`: run Spectral rulesets on files, or on the APIs of a cluster.

mod cluster;
mod command;
mod files;
mod formats;
mod patterns;
mod reports;
mod ruleset_sources;
mod rulesets;

pub(super) use command::run;
pub(super) use rulesets::{FUNCTION_KIND, RULESET_KIND, run as ruleset};
