//! The life of one request on one worker.

mod call;
mod client;
mod coded;
mod direct;
mod failover;
mod forwarded;
mod gateway;
mod grpc_failure;
mod life;
mod observed;
mod platform;
mod redirected;
mod settings;
mod timeout;
mod traced;
mod worker_snapshot;

pub(crate) use self::traced::Ended;
pub use self::{
    gateway::Gateway,
    settings::{GatewayParts, GatewaySettings},
};
