//! Activation of a verified view: decode, bind secrets, compile, then one atomic swap per data plane.

mod compiled;
mod steps;

pub(crate) use steps::{Activation, Rejections, Trigger};
