//! HTTP/1.1: parses and writes heads, decodes and frames bodies, strictly by RFC 9112.
//!
//! Bytes go in, values come out; only `incoming`, `outgoing`, `pump` and `wire` touch a stream. The server and the upstream
//! side drive it.

mod bytes_class;
mod chunked;
mod direction;
mod encode;
mod error;
mod fields;
mod framing;
mod incoming;
mod limits;
mod outgoing;
mod path;
mod pump;
mod rejected;
mod request;
mod response;
mod scan;
mod stream;
#[cfg(test)]
mod tests;

pub(crate) use self::{
    bytes_class::{is_host, is_target},
    direction::MessageKind,
    encode::{
        RequestFraming, ResponseFraming, interim_head, request_head, response_head, upgrade_head,
    },
    fields::{list, strip_for_http2},
    framing::{BodyDecoder, BodyEncoder},
    incoming::ReadBuffer,
    outgoing::WriteBuffer,
    pump::{PumpError, PumpStatus, SmallMessage, poll_pump},
    request::RequestLines,
    response::{ResponseLines, has_no_body},
    scan::HeadScan,
    stream::{Http1Stream, start_batching, write_batch},
};
pub use self::{
    chunked::{ChunkDecoder, Decoded},
    error::{ChunkError, HeadError},
    fields::strip_hop_by_hop,
    framing::Framing,
    limits::HeadLimits,
    path::normalize_target,
    request::{RequestHead, parse_request},
    response::{ResponseHead, parse_response},
};
pub(crate) use rejected::rejected_head;
