//! Signatures of a request as an endpoint gets it.

use std::fmt::Debug;

use http::{HeaderValue, Method};

use super::{headers::Headers, request::ExchangeRequest};
use crate::outcome::Failure;

/// The final head of a request to an endpoint.
#[derive(Debug)]
pub struct SentHead<'a> {
    /// The method.
    pub method: &'a Method,
    /// The path and the query.
    pub target: &'a str,
    /// The `Host` that is sent unless `headers` has one.
    pub authority: &'a HeaderValue,
    /// The headers.
    pub headers: &'a mut Headers,
}

/// Signs each call of an endpoint. A step cannot, because the endpoint, and so the path and the host, are chosen after all steps.
pub trait RequestSigner: Debug + Send + Sync {
    /// Writes the signature into `head`, which was built from `request`.
    ///
    /// # Errors
    /// Fails if the head lacks a part that must be signed.
    fn sign(&self, request: &ExchangeRequest, head: SentHead<'_>) -> Result<(), Box<Failure>>;
}
