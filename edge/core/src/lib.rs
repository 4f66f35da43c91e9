//! Protocol-independent code shared by the data planes of an edge: compiling plans, flows and
//! endpoints, health checks, discovery, the services of policies, listener certificates, the
//! access log and analytics.
//!
//! [`data_plane::DataPlane`] is the interface through which the gateway runs each of them.

pub mod access_log;
pub mod analytics;
pub mod balance;
pub mod clock;
pub mod compile;
pub mod data_plane;
pub mod discovery;
pub mod endpoint;
pub mod flow;
pub mod health;
pub mod metrics;
pub mod node;
pub mod outbound;
pub mod outcome;
pub mod plan;
pub mod redactor;
pub mod spans;
pub mod tls;
pub mod token_rule;
pub mod trace;
pub mod traffic;
pub mod watch;
