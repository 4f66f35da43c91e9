//! The feature level that a document needs, which follows from the `since` of its fields, values and plugins.

#[cfg(test)]
mod released_tests;
mod requirements;
#[cfg(test)]
mod tests;

pub use requirements::{Requirement, requirements};
