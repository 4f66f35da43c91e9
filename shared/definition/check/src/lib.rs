//! Every check of a definition that needs no edge, in one call: the rules of the model, the configurations of
//! policies, plans and resources, every expression, pattern and store of certificates.
//!
//! Who saves a definition learns everything that is wrong with it at once; what can only be known on an edge, such
//! as files that lie there, is left to the edge. What is kept although no edge can run it is no violation here but
//! a reason against deployment, which [`undeployable`] lists.

#![warn(missing_docs)]

mod api;
mod asset;
mod expressions;
mod inheritance;
#[cfg(test)]
mod kafka_tests;
mod patterns;
mod stores;
mod supported;
#[cfg(test)]
mod tests;
mod unresolved;
#[cfg(test)]
mod unsupported_tests;

pub use api::{Checked, check};
pub use asset::{check_asset, undeployable_asset};
pub use supported::undeployable;
pub use unresolved::unresolved;
