//! TCP data plane of an edge: TCP proxy APIs, routed by SNI.
//!
//! The edge terminates TLS, which lets it read the name and serve many APIs with one certificate.
//! Traffic to the endpoint is plaintext, or a separate TLS session if the target is `secured`. No
//! plan is checked and no flow runs: accept, connect, pipe. Source: Gravitee APIM 4.6.
#![warn(missing_docs)]

mod connection;
mod data_plane;
mod endpoint;
mod group;
mod listen;
mod live;
mod metrics;
mod pipe;
mod problem;
mod record;
mod routes;
mod target;

pub use self::{
    data_plane::{TcpDataPlane, TcpSettings},
    listen::{StartError, TcpEdge, TcpLimits, TcpListenerConfig, TcpParts},
    live::LiveTcpConfig,
    metrics::TcpMetrics,
    routes::{Routes, TcpApi, compile},
    target::{Target, TargetError},
};
