//! The entrypoints of an HTTP listener.

use crate::{
    Violation,
    api::Entrypoint,
    read::{JsonCursor, ViolationCollector},
};

/// Polling with GET.
pub const HTTP_GET: &str = "http-get";
/// Publishing with POST.
pub const HTTP_POST: &str = "http-post";
/// Server-sent events.
pub const SSE: &str = "sse";
/// Publishing and subscribing over a WebSocket.
pub const WEBSOCKET: &str = "websocket";

const HOUR_MS: u32 = 3_600_000;

/// An entrypoint with its configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageEntrypoint {
    /// See [`HTTP_GET`].
    HttpGet(HttpGetOptions),
    /// See [`HTTP_POST`].
    HttpPost {
        /// Whether the headers of the request become those of the message.
        request_headers_to_message: bool,
        /// Whether clients may publish tombstones.
        takes_tombstones: bool,
    },
    /// See [`SSE`].
    Sse(SseOptions),
    /// See [`WEBSOCKET`].
    WebSocket {
        /// Whether the client's frames are published.
        publishes: bool,
        /// Whether messages are sent to the client.
        subscribes: bool,
        /// Whether an empty text frame is a tombstone.
        takes_tombstones: bool,
    },
}

/// The configuration of `http-get`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HttpGetOptions {
    /// Maximum number of messages in a response.
    pub count_max: u32,
    /// How long a request waits for messages.
    pub duration_ms: u32,
    /// Whether items show the headers of their message.
    pub shows_headers: bool,
    /// Whether items show its metadata.
    pub shows_metadata: bool,
}

/// The configuration of `sse`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SseOptions {
    /// Idle time before a heartbeat.
    pub heartbeat_ms: u32,
    /// Whether events have the headers of their message as comments.
    pub shows_headers: bool,
    /// Whether they have its metadata as comments.
    pub shows_metadata: bool,
}

impl Entrypoint {
    /// Parses the entrypoint of a message API at `path`, applying defaults.
    ///
    /// # Errors
    /// Its type is not one of an HTTP listener, or its configuration is invalid.
    pub fn message_configuration(&self, path: &str) -> Result<MessageEntrypoint, Vec<Violation>> {
        let collector = ViolationCollector::default();
        let at = JsonCursor::new(
            &self.configuration,
            format!("{path}.configuration"),
            &collector,
        );
        let is_enabled = |side| at.part(side).flag("enabled", true);
        let entrypoint = match self.kind.as_str() {
            HTTP_GET => MessageEntrypoint::HttpGet(HttpGetOptions {
                count_max: at.unsigned("messagesLimitCount", 1..=100_000, 500),
                duration_ms: at.unsigned("messagesLimitDurationMs", 1..=HOUR_MS, 5000),
                shows_headers: at.flag("headersInPayload", false),
                shows_metadata: at.flag("metadataInPayload", false),
            }),
            HTTP_POST => {
                const EMPTY_FLOW: &str = "produceEmptyMessageFlowWhenCalled";
                if let Some(field) = at.field(EMPTY_FLOW).filter(|_| at.flag(EMPTY_FLOW, false)) {
                    field.fail("false: no policy creates messages");
                }
                MessageEntrypoint::HttpPost {
                    request_headers_to_message: at.flag("requestHeadersToMessage", false),
                    takes_tombstones: at.flag("tombstones", false),
                }
            }
            SSE => MessageEntrypoint::Sse(SseOptions {
                heartbeat_ms: at.unsigned("heartbeatIntervalInMs", 2000..=HOUR_MS, 5000),
                shows_headers: at.flag("headersAsComment", false),
                shows_metadata: at.flag("metadataAsComment", false),
            }),
            WEBSOCKET => MessageEntrypoint::WebSocket {
                publishes: is_enabled("publisher"),
                subscribes: is_enabled("subscriber"),
                takes_tombstones: at.flag("tombstones", false),
            },
            other => {
                let expected = "http-get, http-post, sse or websocket";
                return Err(vec![Violation::new(
                    format!("{path}.type"),
                    other,
                    expected,
                )]);
            }
        };
        collector.finish(entrypoint)
    }
}
