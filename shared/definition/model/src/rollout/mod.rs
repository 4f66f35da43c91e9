//! The strategy of a rollout: its waves and its gates.

pub(crate) mod strategy;
#[cfg(test)]
mod tests;
mod wave;

pub use self::{
    strategy::{Strategy, parse_percent},
    wave::{InvalidWave, WaveSpec},
};
