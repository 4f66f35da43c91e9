//! Deployments in waves, with the real programs.

pub(crate) mod fixture;
mod gates;
mod limits;
mod released;
mod strategy;
mod waves;
