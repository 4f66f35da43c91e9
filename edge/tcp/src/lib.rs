//! The TCP data plane of an edge: TCP proxy APIs, found by the name a TLS client asks for.
//!
//! TLS ends at the edge, which is how a name can be read and how one certificate serves many APIs; what
//! goes on to the endpoint is clear, or TLS of its own if the target is `secured`. No plan is checked and
//! no flow runs: accept, connect, pipe. Source: Gravitee APIM 4.6.
#![warn(missing_docs)]

mod connection;
mod data_plane;
mod endpoint;
mod group;
mod listen;
mod live;
mod metrics;
mod pipe;
mod record;
mod routes;
mod target;

pub use self::{
    data_plane::{TcpDataPlane, TcpSettings},
    listen::{StartError, TcpEdge, TcpLimits, TcpListen, TcpParts},
    live::TcpLive,
    metrics::TcpMetrics,
    routes::{Routes, TcpApi, compile},
    target::{Target, TargetError},
};
