//! Whether a request or a response is a stream: its recipient acts on each part, and it may never end.

use http::{
    StatusCode,
    header::{CONTENT_LENGTH, CONTENT_TYPE, UPGRADE},
};

use super::{ExchangeRequest, ExchangeResponse, Headers};

/// The starts of the media types of streams.
const STREAM_TYPES: [&str; 10] = [
    "text/event-stream",
    "application/grpc",
    "application/connect+",
    "application/x-ndjson",
    "application/ndjson",
    "application/jsonl",
    "application/x-jsonl",
    "application/json-seq",
    "application/stream+json",
    "multipart/x-mixed-replace",
];

impl ExchangeRequest {
    /// Returns whether it is a call of gRPC over HTTP/2, as opposed to gRPC-Web.
    #[must_use]
    pub fn is_grpc(&self) -> bool {
        has_type(&self.headers, "application/grpc")
            && !has_type(&self.headers, "application/grpc-web")
    }

    /// Returns whether the client may wait for the response before it ends the request.
    #[must_use]
    pub fn is_stream(&self) -> bool {
        let headers = &self.headers;
        // A client of gRPC-Web sends its whole request first.
        let is_duplex = has_stream_type(headers) && !has_type(headers, "application/grpc-web");
        headers.find(&UPGRADE).is_some() || (is_duplex && headers.find(&CONTENT_LENGTH).is_none())
    }
}

impl ExchangeResponse {
    /// Returns whether it is a stream, which can report an error after a successful head.
    #[must_use]
    pub fn is_stream(&self) -> bool {
        self.status == StatusCode::SWITCHING_PROTOCOLS || has_stream_type(&self.headers)
    }
}

fn has_stream_type(headers: &Headers) -> bool {
    STREAM_TYPES.iter().any(|start| has_type(headers, start))
}

fn has_type(headers: &Headers, start: &str) -> bool {
    let found = headers
        .find(&CONTENT_TYPE)
        .and_then(|value| value.get(..start.len()));
    found.is_some_and(|found| found.eq_ignore_ascii_case(start.as_bytes()))
}
