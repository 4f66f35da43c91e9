//! A server with a small handler, scripted upstreams, and a client that reads raw responses.

mod handler;
mod http2;
mod raw;
mod server;
mod tls;
mod upstreams;

pub(crate) use self::{
    handler::{Behaviour, TestHandler},
    http2::{http2_request, http2_unread, http2_upstream},
    raw::{read_all, read_head, read_response},
    server::Rig,
    tls::tls_rig,
    upstreams::{
        early_responder, endless_upstream, flooding_upstream, silent_upstream, standstill,
        upgrading_upstream, upstream_script,
    },
};
