//! Deployments in waves, with the real programs.

mod bad_versions;
pub(crate) mod fixture;
mod gates;
mod limits;
mod released;
mod strategy;
mod waves;
