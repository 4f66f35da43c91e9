//! What is needed to repeat a request whose upstream closes a reused connection as the request arrives.

use std::rc::Rc;

use bytes::Bytes;
use http_body::Body as _;

use super::pool::Pool;
use crate::{
    body::{Body, RecordedBody, SHORT_BYTES_MAX},
    message::RequestParts,
};

/// Whether the upstream may get this request twice (RFC 9110 §9.2.2).
pub(super) fn tolerates_duplicate(pool: &Pool, request: &RequestParts) -> bool {
    request.method.is_idempotent() || pool.target.options().tolerates_duplicates
}

/// The body of a request, kept until the head of its response.
pub(super) enum KeptBody {
    Empty,
    Full(Bytes),
    Stream(Rc<RecordedBody>),
}

impl KeptBody {
    /// Keeps a body that is in memory. With `records`, it also copies a short stream while that is sent.
    #[inline]
    pub(super) fn of(
        body: &mut Body,
        request: &RequestParts,
        records: bool,
        pool: &Pool,
    ) -> Option<Self> {
        match body {
            Body::Empty => Some(Self::Empty),
            Body::Full(bytes) => Some(Self::Full(bytes.clone())),
            _ if records => Self::record(body, request, pool),
            _ => None,
        }
    }

    fn record(body: &mut Body, request: &RequestParts, pool: &Pool) -> Option<Self> {
        // A long body can still be repeated while it is unread, as it is after `Expect`.
        let is_long = body.size_hint().lower() > SHORT_BYTES_MAX;
        if is_long && request.interim.expectation.is_none() {
            return None;
        }
        let bytes_max = if is_long { 0 } else { SHORT_BYTES_MAX };
        let recorded = RecordedBody::new(std::mem::take(body), bytes_max, &pool.shares);
        *body = recorded.restart()?;
        Some(Self::Stream(recorded))
    }

    /// Returns the whole body, unless a part that was sent is lost.
    pub(super) fn into_body(self) -> Option<Body> {
        match self {
            Self::Empty => Some(Body::Empty),
            Self::Full(bytes) => Some(Body::Full(bytes)),
            Self::Stream(recorded) => recorded.restart(),
        }
    }
}
