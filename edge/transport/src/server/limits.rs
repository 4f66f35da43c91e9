//! Size, count and time limits for clients, with their defaults.

use std::{
    sync::{Arc, atomic::AtomicBool},
    time::Duration,
};

const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// A short time between requests must not end the transfers of clients on slow networks.
const TRANSFER_PAUSE_MIN: Duration = Duration::from_secs(30);

/// Limits of the downstream side, the same for every connection of a server.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Largest message head in bytes, request line included; beyond it 431.
    pub head_bytes_max: usize,
    /// Maximum field lines in a head or a trailer section; beyond it 431.
    pub fields_max: usize,
    /// Longest request target in bytes; beyond it 414.
    pub target_bytes_max: usize,
    /// Largest request body in bytes; beyond it 413. `None` leaves it to the API.
    pub request_body_bytes_max: Option<u64>,
    /// Time from the first byte of a head to its end; beyond it 408.
    pub head_timeout: Duration,
    /// Idle time between two requests after which a connection is closed.
    pub idle_timeout: Duration,
    /// Idle timeout while reading a request body; beyond it 408.
    pub body_timeout: Duration,
    /// Time for a whole request body, unless it is gRPC or its response has begun; beyond it 408.
    pub upload_timeout: Duration,
    /// Longest wait for an upstream's `100 Continue`; then the edge sends its own.
    pub continue_timeout: Duration,
    /// Time without write progress after which a client is disconnected.
    pub write_timeout: Duration,
    /// Idle time, in both directions, after which an upgraded connection is closed, unless its upstream may be idle for longer.
    pub upgrade_idle_timeout: Duration,
    /// Timeout of a TLS handshake, and of a PROXY protocol header before it.
    pub handshake_timeout: Duration,
    /// Maximum open connections per worker; further ones are closed immediately.
    pub connections_max: usize,
    /// Maximum unread request body bytes that are discarded to keep a connection usable.
    pub discard_bytes_max: u64,
    /// Time that requests in flight get when the server drains.
    pub drain_timeout: Duration,
    /// Once set, HTTP/1 connections close after their next response. A close between requests could meet the next one.
    pub is_stopping: Arc<AtomicBool>,
    /// Limits of HTTP/2 connections.
    pub http2: Http2Limits,
}

/// Limits of one HTTP/2 connection.
#[derive(Clone, Debug)]
pub struct Http2Limits {
    /// Maximum concurrent streams.
    pub streams_max: u32,
    /// Largest decoded header list in bytes.
    pub header_list_bytes_max: u32,
    /// Maximum streams reset by the client before the server accepted them (rapid reset,
    /// CVE-2023-44487).
    pub pending_resets_max: usize,
    /// Maximum requests that a client may cancel before their response, if it cancels more than it
    /// completes.
    pub abandoned_max: u64,
    /// Maximum streams reset by the server because of the client's protocol errors (CVE-2025-8671).
    pub local_resets_max: usize,
    /// Flow-control window of one stream in bytes.
    pub stream_window_bytes: u32,

    /// Maximum response bytes buffered for one stream.
    pub send_buffer_bytes: usize,
    /// Idle time after which the peer is pinged.
    pub ping_interval: Duration,
    /// Timeout for a ping's acknowledgement, which a client that pauses its download does not send.
    pub ping_timeout: Duration,
}

impl Limits {
    /// Sets how long a client may be idle: between requests, in its upload and in its download.
    pub fn set_idle_timeout(&mut self, time: Duration) {
        self.idle_timeout = time;
        self.body_timeout = time.max(TRANSFER_PAUSE_MIN);
        self.write_timeout = self.body_timeout;
        self.http2.ping_timeout = self.body_timeout;
    }
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            head_bytes_max: 64 * 1024,
            fields_max: 128,
            target_bytes_max: 16 * 1024,
            request_body_bytes_max: None,
            head_timeout: Duration::from_secs(10),
            idle_timeout: IDLE_TIMEOUT,
            body_timeout: IDLE_TIMEOUT,
            upload_timeout: Duration::from_secs(3600),
            continue_timeout: Duration::from_secs(1),
            write_timeout: IDLE_TIMEOUT,
            upgrade_idle_timeout: Duration::from_secs(300),
            handshake_timeout: Duration::from_secs(10),
            connections_max: 16 * 1024,
            discard_bytes_max: 64 * 1024,
            drain_timeout: Duration::from_secs(30),
            is_stopping: Arc::default(),
            http2: Http2Limits::default(),
        }
    }
}

impl Default for Http2Limits {
    fn default() -> Http2Limits {
        Http2Limits {
            streams_max: 128,
            header_list_bytes_max: 64 * 1024,
            pending_resets_max: 20,
            abandoned_max: 500,
            local_resets_max: 64,
            stream_window_bytes: 256 * 1024,

            send_buffer_bytes: 64 * 1024,
            ping_interval: Duration::from_secs(30),
            ping_timeout: IDLE_TIMEOUT,
        }
    }
}
