//! The version that the programs report.
//!
//! Only the programs depend on this crate, because every commit compiles it and its dependents again.

/// The release, followed by the commit as SemVer build metadata if the build knows it: `1.2.3+0a1b2c3d`.
pub const VERSION: &str = env!("TIDEGATE_VERSION");

/// How the program was compiled, such as `development build`.
pub const BUILD: &str = env!("TIDEGATE_BUILD");
