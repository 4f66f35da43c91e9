//! The memory that an HTTP/2 upstream can fill while clients do not read.

use super::pool::Pool;
use crate::body::{Body, STREAM_BUFFER_BYTES};

/// The flow-control window of a connection where the configuration sets none.
const CONNECTION_WINDOW_BYTES: u32 = 5 * 1024 * 1024;

/// Returns the flow-control window of the pool's connections, in bytes.
pub(super) fn connection_window(pool: &Pool) -> u32 {
    let configured = pool.target.options().http2.connection_window_bytes;
    configured
        .unwrap_or(CONNECTION_WINDOW_BYTES)
        .min(pool.window_bytes_max)
}

/// Makes a response that carries much data count its buffers, and its part of the window of a connection of `streams_max` streams.
pub(super) fn counted(body: Body, pool: &Pool, streams_max: usize) -> Body {
    if !body.is_long_stream() {
        return body;
    }
    let bytes = STREAM_BUFFER_BYTES + connection_window(pool) as usize / streams_max;
    body.charged_when_bulk(&pool.shares, bytes)
}
