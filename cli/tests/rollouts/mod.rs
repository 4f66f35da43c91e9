//! Deployments in waves, with the real programs.

mod fixture;
mod gates;
mod limits;
mod released;
mod strategy;
mod waves;
