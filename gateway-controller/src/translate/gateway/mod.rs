//! Translates Gateways with their ListenerSets.

mod addresses;
mod build;
mod infrastructure;
mod listeners;
mod ports;
mod service;
mod shares;
mod state;

pub(super) use build::class_rejection;
pub use build::gateways;
pub use state::Gateways;
pub(super) use state::{GatewayState, Listener, ParentState};
