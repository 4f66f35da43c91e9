//! An in-memory body with trailers.

use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use http::HeaderMap;
use http_body::Frame;

use super::BodyError;

/// A body that was read into memory with its trailers.
///
/// It reports no length: in HTTP/1 only a chunked body can carry trailers.
pub(super) struct BodyWithTrailers {
    pub(super) content: Bytes,
    pub(super) trailers: Option<HeaderMap>,
}

impl http_body::Body for BodyWithTrailers {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let content = std::mem::take(&mut self.content);
        if !content.is_empty() {
            return Poll::Ready(Some(Ok(Frame::data(content))));
        }
        let trailers = self.trailers.take();
        Poll::Ready(trailers.map(|trailers| Ok(Frame::trailers(trailers))))
    }

    fn is_end_stream(&self) -> bool {
        self.content.is_empty() && self.trailers.is_none()
    }
}
