//! The downstream side: accepts connections, speaks HTTP/1.1 and HTTP/2 with clients, and calls a
//! [`Handler`].
//!
//! Nothing here depends on APIs, routes or policies.

mod accept;
mod close_frame;
mod coalesced_stream;
mod connection;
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
mod websocket;

pub(crate) use self::accept::{Listeners, run};
pub use self::{
    accept::{Balancers, serve_connection},
    connection::ClientBody,
    handler::{ConnectionInfo, GatewayPort, Handler, Reply},
    limits::{Http2Limits, Limits},
    rejection::Rejection,
    slots::ConnectionSlot,
    websocket::websocket_accept,
};
