//! The size limit that a policy sets for a request body that streams.

use std::{pin::Pin, task::Poll};

use bytes::Bytes;
use http_body::{Body as _, Frame, SizeHint};
use tidegate_edge_transport::body::{Body, BodyError};
use tidegate_policy::BodyLimit;

/// Applies a policy's size limit to a streaming body.
pub(super) fn limited(body: Body, limit: Option<&BodyLimit>) -> Body {
    match limit {
        Some(limit) if !body.is_end_stream() => Body::stream(Limited {
            body,
            remaining: limit.bytes_max,
            bytes_max: limit.bytes_max,
        }),
        _ => body,
    }
}

/// A body that fails when it exceeds its size limit.
struct Limited {
    body: Body,
    remaining: u64,
    bytes_max: u64,
}

impl http_body::Body for Limited {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut std::task::Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let frame = std::task::ready!(Pin::new(&mut self.body).poll_frame(cx));
        if let Some(Ok(frame)) = &frame {
            let length = frame.data_ref().map_or(0, Bytes::len) as u64;
            let Some(remaining) = self.remaining.checked_sub(length) else {
                let bytes_max = self.bytes_max;
                return Poll::Ready(Some(Err(BodyError::TooLarge { bytes_max })));
            };
            self.remaining = remaining;
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
