//! What a publisher's operations cost at ten times the data, and a revocation on a busy node.

mod definition;
mod operations;
mod publisher;
mod revocation;
mod run;

pub(super) use run::measure;
