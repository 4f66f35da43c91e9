//! The downstream side: accepts connections, speaks HTTP/1.1 and HTTP/2 with clients, and calls a
//! [`Handler`].
//!
//! Nothing here depends on APIs, routes or policies.

mod accept;
mod close_frame;
mod coalesced_stream;
mod connection;
mod dynamic_accept;
mod dynamic_ports;
mod half_close;
mod handler;
mod http1;
mod http2;
mod limits;
mod rejection;
mod respond;
mod slots;
mod streams;
mod tapped_stream;
#[cfg(test)]
mod tests;
mod tunnel;
mod upload_deadline;
mod websocket;

pub use self::{
    accept::{Balancers, serve_connection},
    connection::ClientBody,
    dynamic_ports::{DynamicPort, DynamicPorts, PortSockets},
    handler::{ConnectionInfo, GatewayPort, Handler, Reply},
    limits::{Http2Limits, Limits},
    rejection::Rejection,
    slots::ConnectionSlot,
    websocket::websocket_accept,
};
pub(crate) use self::{
    accept::{Listeners, run},
    dynamic_accept::WorkerPorts,
};
pub(crate) use upload_deadline::UploadDeadline;
