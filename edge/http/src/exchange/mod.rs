//! Request handling on one worker.

mod access_record;
mod acme_challenge;
mod admission;
mod ai;
mod balancing;
mod body_limit;
mod call;
mod client;
mod collection;
mod content_coding;
mod ending;
mod failover;
mod failures;
mod fast_path;
mod gateway;
mod grpc_failure;
mod in_flight;
mod messages;
mod open_streams;
mod outcome;
mod pipeline;
mod platform;
mod redirect;
mod settings;
mod spans;
mod timeout;
mod traced;
mod transaction_ids;
mod webhooks;
mod worker_snapshot;

pub(crate) use self::traced::TraceOutcome;
pub use self::{
    gateway::Gateway,
    settings::{GatewayParts, GatewaySettings},
};
