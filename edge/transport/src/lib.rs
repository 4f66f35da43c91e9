//! The network layer of an edge: sockets, TLS, the PROXY protocol, and HTTP/1.1 and HTTP/2 on the
//! wire, as a server ([`server`], [`bind`]) and as a client ([`upstream`]).
//!
//! Nothing here depends on APIs, routes or plans. Both HTTP sides are in one crate because they
//! share the HTTP/1 codec and its buffers, and because a [`body::Body`] streams from one side to
//! the other without boxing.

pub mod bind;
pub mod body;
mod expectation;
pub mod grpc;
pub mod h1;
mod interim;
pub mod io;
pub mod message;
pub mod proxy_headers;
pub mod proxy_protocol;
pub mod runtime;
pub mod server;
pub mod tally;
pub mod timers;
pub mod tls;
pub mod trusted_proxies;
pub mod upstream;
