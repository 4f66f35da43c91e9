//! The client of the control plane.

mod client;
mod connector;
mod error;

pub(crate) use self::{client::Client, connector::Connector, error::ControlError};
