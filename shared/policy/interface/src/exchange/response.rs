//! The response or error, and what produces it.

use std::sync::Arc;

use bytes::Bytes;
use http::StatusCode;
use http::header::HeaderMap;
use tidegate_expression::{Needs, Text, Value};

use super::content::Content;
use super::headers::Headers;
use super::state::Exchange;
use crate::outcome::Failure;

/// The response half of an exchange.
#[derive(Clone, Debug, Default)]
pub struct ResponseFacts {
    /// Status of the response.
    pub status: StatusCode,
    /// Headers of the response.
    pub headers: Headers,
    /// The body if a step needs it.
    pub content: Content,
}

/// What answers the request.
#[derive(Clone, Debug, Default)]
pub enum Invoker {
    /// The endpoint chosen by routing and load balancing.
    #[default]
    Endpoint,
    /// A fixed answer; request steps after the mock still ran, response steps run on it.
    Mock(Box<MockResponse>),
    /// The same, but computed when the endpoint would be called, so that it sees what all request steps have done.
    Computed(Arc<dyn Responder>),
}

/// Computes a response in place of the endpoint.
pub trait Responder: Send + Sync + std::fmt::Debug {
    /// Tells what computing the response reads, and how long it may take.
    fn needs(&self) -> Needs;

    /// Computes the response.
    ///
    /// # Errors
    /// The failure that the client gets instead.
    fn respond(&self, exchange: &Exchange) -> Result<MockResponse, Box<Failure>>;
}

/// The answer of a mock.
#[derive(Clone, Debug)]
pub struct MockResponse {
    /// Status of the answer.
    pub status: StatusCode,
    /// Headers of the answer, content type included.
    pub headers: HeaderMap,
    /// Body of the answer.
    pub content: Bytes,
}

/// A failure as response templates see it.
#[derive(Clone, Debug)]
pub struct ErrorFacts {
    /// Status the failure asked for.
    pub status: StatusCode,
    /// Key of the failure.
    pub key: Option<Text>,
    /// Message of the failure.
    pub message: Option<Text>,
    /// Parameters of the failure.
    pub parameters: Vec<(Text, Value)>,
}
