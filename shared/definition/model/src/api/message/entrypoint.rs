//! The entrypoints of an HTTP listener.

use crate::api::fields::{http_get, http_post, sse, websocket, websocket_side};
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
        let is_enabled = |side| at.part(side).is_set(websocket_side::enabled);
        let entrypoint = match self.kind.as_str() {
            HTTP_GET => MessageEntrypoint::HttpGet(HttpGetOptions {
                count_max: at.number(http_get::messagesLimitCount),
                duration_ms: at.number(http_get::messagesLimitDurationMs),
                shows_headers: at.is_set(http_get::headersInPayload),
                shows_metadata: at.is_set(http_get::metadataInPayload),
            }),
            HTTP_POST => {
                let empty_flow = http_post::produceEmptyMessageFlowWhenCalled;
                if let Some(field) = at.field(&empty_flow).filter(|_| at.is_set(empty_flow)) {
                    field.fail("false: no policy creates messages");
                }
                MessageEntrypoint::HttpPost {
                    request_headers_to_message: at.is_set(http_post::requestHeadersToMessage),
                    takes_tombstones: at.is_set(http_post::tombstones),
                }
            }
            SSE => MessageEntrypoint::Sse(SseOptions {
                heartbeat_ms: at.number(sse::heartbeatIntervalInMs),
                shows_headers: at.is_set(sse::headersAsComment),
                shows_metadata: at.is_set(sse::metadataAsComment),
            }),
            WEBSOCKET => MessageEntrypoint::WebSocket {
                publishes: is_enabled(&websocket::publisher),
                subscribes: is_enabled(&websocket::subscriber),
                takes_tombstones: at.is_set(websocket::tombstones),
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
