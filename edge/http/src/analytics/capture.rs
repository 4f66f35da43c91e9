//! Captures the messages of one exchange for logging as they stream through.

use std::{cell::RefCell, rc::Rc, sync::Arc};

use bytes::Bytes;
use http::{HeaderMap, Method, StatusCode, Uri, header::CONTENT_TYPE};
use tidegate_edge_core::{
    access_log::{ExchangeLog, LoggedMessage},
    redactor::Redactor,
};
use tidegate_edge_transport::body::Body;
use tidegate_policy::LogMask;

use super::settings::LoggedParts;

/// Prefixes of media types whose payloads are not useful in a log.
const OPAQUE_TYPES: [&str; 6] = [
    "video",
    "audio",
    "image",
    "application/octet-stream",
    "application/pdf",
    "text/event-stream",
];

/// Messages of one exchange, complete or not.
#[derive(Debug)]
pub(crate) struct Capture {
    parts: LoggedParts,
    redactor: Redactor,
    includes_query: bool,
    entrypoint_request: Option<CapturedMessage>,
    endpoint_request: Option<CapturedMessage>,
    endpoint_response: Option<CapturedMessage>,
    entrypoint_response: Option<CapturedMessage>,
}

#[derive(Debug)]
struct CapturedMessage {
    message: LoggedMessage,
    content_type: Option<String>,
    payload: Rc<RefCell<Vec<u8>>>,
}

impl Capture {
    pub(super) fn new(parts: LoggedParts, redactor: Redactor) -> Self {
        Self {
            parts,
            redactor,
            includes_query: false,
            entrypoint_request: None,
            endpoint_request: None,
            endpoint_response: None,
            entrypoint_response: None,
        }
    }

    /// Captures all parts of all messages, for a consumer that masks queries itself.
    pub(crate) fn full(redactor: Redactor) -> Self {
        Self {
            includes_query: true,
            ..Self::new(LoggedParts::ALL, redactor)
        }
    }

    /// Returns the part of a URI that is captured.
    pub(crate) fn logged_uri<'u>(&self, uri: &'u Uri) -> &'u str {
        let whole = uri.path_and_query().filter(|_| self.includes_query);
        whole.map_or(uri.path(), |target| target.as_str())
    }

    /// Keeps a key out of the log, wherever it appears.
    pub(crate) fn redact(&self, key: &str) {
        self.redactor.learn("key", key);
    }

    /// Captures the client's request.
    pub(crate) fn entrypoint_request(
        &mut self,
        method: &Method,
        path: &str,
        headers: &HeaderMap,
        body: Body,
    ) -> Body {
        if !(self.parts.entrypoint && self.parts.request) {
            return body;
        }
        let message = request_line(method, path);
        let (captured, body) = self.copy(message, headers, body);
        self.entrypoint_request = Some(captured);
        body
    }

    /// Captures the request sent to the endpoint.
    pub(crate) fn endpoint_request(
        &mut self,
        method: &Method,
        path: &str,
        headers: &HeaderMap,
        body: Body,
    ) -> Body {
        if !(self.parts.endpoint && self.parts.request) {
            return body;
        }
        let message = request_line(method, path);
        let (captured, body) = self.copy(message, headers, body);
        self.endpoint_request = Some(captured);
        body
    }

    /// Captures the endpoint's response.
    pub(crate) fn endpoint_response(
        &mut self,
        status: StatusCode,
        headers: &HeaderMap,
        body: Body,
    ) -> Body {
        if !(self.parts.endpoint && self.parts.response) {
            return body;
        }
        let message = status_line(status);
        let (captured, body) = self.copy(message, headers, body);
        self.endpoint_response = Some(captured);
        body
    }

    /// Captures the response sent to the client.
    pub(crate) fn entrypoint_response(
        &mut self,
        status: StatusCode,
        headers: &HeaderMap,
        body: Body,
    ) -> Body {
        if !(self.parts.entrypoint && self.parts.response) {
            return body;
        }
        let message = status_line(status);
        let (captured, body) = self.copy(message, headers, body);
        self.entrypoint_response = Some(captured);
        body
    }

    /// Copies a head and taps the body. On a retry, the new message replaces the previous one.
    fn copy(
        &self,
        mut message: LoggedMessage,
        headers: &HeaderMap,
        body: Body,
    ) -> (CapturedMessage, Body) {
        if self.parts.headers {
            let headers = headers
                .iter()
                .map(|(name, value)| (name.as_str(), value.as_bytes()));
            message.set_headers(headers, &self.redactor);
        }
        let content_type = headers
            .get(CONTENT_TYPE)
            .and_then(|value| value.to_str().ok());
        let content_type = content_type.map(str::to_ascii_lowercase);
        let is_opaque = content_type.as_ref().is_some_and(|media_type| {
            OPAQUE_TYPES
                .iter()
                .any(|opaque| media_type.starts_with(opaque))
        });
        let payload = Rc::<RefCell<Vec<u8>>>::default();
        let sink = Rc::clone(&payload);
        let body = if self.parts.payload && !is_opaque {
            body.tapped(move |data| append_capped(&mut sink.borrow_mut(), data))
        } else {
            body
        };
        let captured = CapturedMessage {
            message,
            content_type,
            payload,
        };
        (captured, body)
    }

    pub(crate) fn has_payloads(&self) -> bool {
        self.parts.payload
    }

    /// Builds the log from the captured messages.
    pub(crate) fn finish(self, masks: &[Arc<dyn LogMask>]) -> ExchangeLog {
        let masked = |captured: Option<CapturedMessage>| {
            captured.map(|captured| captured.masked(&self.redactor, masks))
        };
        ExchangeLog {
            entrypoint_request: masked(self.entrypoint_request),
            endpoint_request: masked(self.endpoint_request),
            endpoint_response: masked(self.endpoint_response),
            entrypoint_response: masked(self.entrypoint_response),
        }
    }
}

fn request_line(method: &Method, path: &str) -> LoggedMessage {
    LoggedMessage {
        method: Some(method.as_str().to_owned()),
        uri: Some(path.to_owned()),
        ..LoggedMessage::default()
    }
}

fn status_line(status: StatusCode) -> LoggedMessage {
    LoggedMessage {
        status: Some(status.as_u16()),
        ..LoggedMessage::default()
    }
}

/// Appends to a captured payload, up to the size limit.
fn append_capped(payload: &mut Vec<u8>, data: &Bytes) {
    let remaining = LoggedMessage::PAYLOAD_BYTES_MAX.saturating_sub(payload.len());
    payload.extend_from_slice(data.get(..remaining).unwrap_or(data));
}

impl CapturedMessage {
    fn masked(self, redactor: &Redactor, masks: &[Arc<dyn LogMask>]) -> LoggedMessage {
        let mut message = self.message;
        let payload = self.payload.take();
        if !payload.is_empty() {
            message.body = Some(String::from_utf8_lossy(&payload).into_owned());
        }
        message.mask(redactor, masks, self.content_type.as_deref());
        message
    }
}
