//! The version that the programs report.
//!
//! Only the programs depend on this crate, because every commit compiles it and its dependents again.

/// The release, followed by the commit as SemVer build metadata if the build knows it: `0.2.0+1a46b3e7`.
pub const VERSION: &str = env!("TIDEGATE_VERSION");

/// How the program was compiled, such as `development build`.
pub const BUILD: &str = env!("TIDEGATE_BUILD");
