//! Requests and responses as they pass from socket to socket.
//!
//! Like those of the `http` crate, with [`Headers`] that need not become a map.

use std::time::Duration;

use http::{Method, StatusCode, Uri, Version};
use tidegate_policy::{Headers, is_unusual_name};

pub use crate::interim::InterimResponses;
use crate::{body::Body, time_limit::TimeLimit};

/// A request with a streaming body.
#[derive(Debug, Default)]
pub struct Request {
    /// Everything except the body. Boxed because it is moved often.
    pub parts: Box<RequestParts>,
    /// The body.
    pub body: Body,
}

/// A request without its body.
#[derive(Clone, Debug, Default)]
pub struct RequestParts {
    /// The method.
    pub method: Method,
    /// The target: path and query, or `*`.
    pub uri: Uri,
    /// The target as HTTP/1 carries it, if its query has characters that `uri` holds only percent-encoded.
    pub raw_target: Option<Box<str>>,
    /// HTTP version used by the sender.
    pub version: Version,
    /// The headers.
    pub headers: Headers,
    /// Whether a header that the client sent has an [unusual name](is_unusual_name).
    pub has_unusual_names: bool,
    /// Buffer for interim responses.
    pub interim: InterimResponses,
    /// Replaces the read timeout of the target that the request is sent to.
    pub read_timeout: Option<&'static TimeLimit>,
}

impl RequestParts {
    /// Returns how long a target with the read timeout `default` may make no progress before its response.
    pub(crate) fn read_limit(&self, default: Duration) -> TimeLimit {
        self.read_timeout
            .copied()
            .unwrap_or(TimeLimit::response_head(default))
    }

    /// Returns the query as HTTP/1 carries it.
    pub fn raw_query(&self) -> Option<&str> {
        match &self.raw_target {
            Some(target) => target.split_once('?').map(|(_, query)| query),
            None => self.uri.query(),
        }
    }
}

/// A response with a streaming body.
#[derive(Debug, Default)]
pub struct Response {
    /// The status.
    pub status: StatusCode,
    /// The headers.
    pub headers: Headers,
    /// The body.
    pub body: Body,
}

impl Response {
    /// Creates a response without headers.
    #[must_use]
    pub fn new(status: StatusCode, body: Body) -> Self {
        Self {
            status,
            headers: Headers::default(),
            body,
        }
    }
}

impl From<http::Request<Body>> for Request {
    fn from(request: http::Request<Body>) -> Self {
        let (parts, body) = request.into_parts();
        let parts = RequestParts {
            method: parts.method,
            uri: parts.uri,
            raw_target: None,
            version: parts.version,
            has_unusual_names: parts
                .headers
                .keys()
                .any(|name| is_unusual_name(name.as_ref())),
            headers: parts.headers.into(),
            interim: InterimResponses::default(),
            read_timeout: None,
        };
        Self {
            parts: Box::new(parts),
            body,
        }
    }
}

impl From<Request> for http::Request<Body> {
    fn from(request: Request) -> Self {
        let mut converted = http::Request::new(request.body);
        *converted.method_mut() = request.parts.method;
        *converted.uri_mut() = request.parts.uri;
        *converted.version_mut() = request.parts.version;
        *converted.headers_mut() = request.parts.headers.into_map();
        converted
    }
}

impl From<http::Response<Body>> for Response {
    fn from(response: http::Response<Body>) -> Self {
        let (parts, body) = response.into_parts();
        Self {
            status: parts.status,
            headers: parts.headers.into(),
            body,
        }
    }
}

impl From<Response> for http::Response<Body> {
    fn from(response: Response) -> Self {
        let mut converted = http::Response::new(response.body);
        *converted.status_mut() = response.status;
        *converted.headers_mut() = response.headers.into_map();
        converted
    }
}
