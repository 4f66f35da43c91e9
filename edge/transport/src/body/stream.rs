//! The body type, with a variant for each source.

use std::{
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use bytes::Bytes;
use http::HeaderMap;
use http_body::{Frame, SizeHint};

use super::{
    encoded::{BodyEncoder, EncodedBody},
    error::BodyError,
    http2::Http2Body,
    observed::{Abort, BodyEnd, BodyObserver, ObservedBody},
    with_trailers::BodyWithTrailers,
};
use crate::{
    server::ClientBody, time_limit::TimeLimit, timers::Deadline, upstream::UpstreamBody,
    withdrawal::Withdrawal,
};

/// A streaming message body. Bytes are pulled, so not polling applies backpressure to the sender.
#[derive(Default)]
pub enum Body {
    /// No content.
    #[default]
    Empty,
    /// Content that is in memory, so that it can be sent again.
    Full(Bytes),
    /// The request body of an HTTP/1 client.
    Client(ClientBody),
    /// The response body of an HTTP/1 upstream; holds its connection until it is read.
    Upstream(Box<UpstreamBody>),
    /// A body received over HTTP/2.
    Http2(Box<Http2Body>),
    /// A body wrapped with callbacks.
    Observed(Box<ObservedBody>),
    /// A body that passes through an encoder.
    Encoded(Box<EncodedBody>),
    /// Any other body implementation.
    Stream(Pin<Box<dyn http_body::Body<Data = Bytes, Error = BodyError>>>),
}

impl Body {
    /// Creates a body of `content`; an empty one is [`Body::Empty`].
    pub fn full(content: impl Into<Bytes>) -> Body {
        let content = content.into();
        if content.is_empty() {
            Body::Empty
        } else {
            Body::Full(content)
        }
    }

    /// Creates a body of `content` and the trailers that it was read with.
    pub fn with_trailers(content: Bytes, trailers: Option<HeaderMap>) -> Body {
        match trailers {
            None => Body::full(content),
            trailers => Body::stream(BodyWithTrailers { content, trailers }),
        }
    }

    /// Wraps another body implementation.
    pub fn stream(body: impl http_body::Body<Data = Bytes, Error = BodyError> + 'static) -> Body {
        Body::Stream(Box::pin(body))
    }

    /// Passes the body through `encoder`.
    #[must_use]
    pub fn encoded(self, encoder: Box<dyn BodyEncoder>) -> Body {
        Body::Encoded(Box::new(EncodedBody::new(self, encoder)))
    }

    /// Calls `on_end` once: when the body ends, fails, or is dropped before that.
    #[must_use]
    pub fn observed(self, on_end: impl FnOnce(u64, BodyEnd<'_>) + 'static) -> Body {
        Body::Observed(Box::new(ObservedBody::new(self, on_end)))
    }

    /// Tells `observer` of every chunk that is read, and of the end.
    #[must_use]
    pub fn followed(self, observer: Box<dyn BodyObserver>) -> Body {
        Body::Observed(Box::new(ObservedBody::followed(self, observer)))
    }

    /// Calls `on_data` with every chunk that is read. An in-memory body is passed to it immediately
    /// and stays replayable.
    #[must_use]
    pub fn tapped(self, mut on_data: impl FnMut(&Bytes) + 'static) -> Body {
        match self {
            Body::Empty => Body::Empty,
            Body::Full(bytes) => {
                on_data(&bytes);
                Body::Full(bytes)
            }
            other => Body::Observed(Box::new(ObservedBody::tapped(other, on_data))),
        }
    }

    /// Calls `on_written` whenever all that was read from this response body has been written to the client's socket.
    /// Over HTTP/2 it may still be in the send buffer of its stream.
    pub fn confirmed(self, on_written: impl FnMut() + 'static) -> Body {
        Body::Observed(Box::new(ObservedBody::confirmed(self, on_written)))
    }

    /// Makes the body fail with [`BodyError::Withdrawn`] from the signal on.
    #[must_use]
    pub fn until(self, withdrawal: Withdrawal) -> Body {
        Body::Observed(Box::new(ObservedBody::until(
            self,
            Abort::Withdrawal(withdrawal),
        )))
    }

    /// Makes a body that is still arriving fail with [`BodyError::DeadlineExceeded`] when the time `left` of `limit`
    /// is over. Call it on a worker.
    #[must_use]
    pub fn within(self, left: Duration, limit: TimeLimit) -> Body {
        if self.is_replayable() || http_body::Body::is_end_stream(&self) {
            return self;
        }
        let deadline = Deadline::new();
        deadline.arm(left);
        Body::Observed(Box::new(ObservedBody::until(
            self,
            Abort::Deadline(deadline, limit),
        )))
    }

    pub(crate) fn is_confirmed(&self) -> bool {
        match self {
            Body::Observed(body) => body.is_confirmed(),
            Body::Encoded(encoded) => encoded.body.is_confirmed(),
            _ => false,
        }
    }

    /// See [`Body::confirmed`].
    pub(crate) fn confirm_written(&mut self) {
        match self {
            Body::Observed(body) => body.confirm_written(),
            Body::Encoded(encoded) => encoded.body.confirm_written(),
            _ => {}
        }
    }

    /// See [`BodyObserver::client_timed_out`].
    pub(crate) fn client_timed_out(&mut self, limit: TimeLimit) {
        match self {
            Body::Observed(body) => body.client_timed_out(limit),
            Body::Encoded(encoded) => encoded.body.client_timed_out(limit),
            _ => {}
        }
    }

    /// Whether the body can be sent a second time, because nothing of it is consumed by sending.
    pub fn is_replayable(&self) -> bool {
        matches!(self, Body::Empty | Body::Full(_))
    }

    /// Drives the request upload that an upstream response body may still own, without reading the
    /// response.
    pub(crate) fn poll_progress(&mut self, cx: &mut Context<'_>) {
        match self {
            Body::Upstream(body) => body.poll_progress(cx),
            Body::Observed(body) => body.poll_progress(cx),
            Body::Encoded(encoded) => encoded.body.poll_progress(cx),
            Body::Empty | Body::Full(_) | Body::Client(_) | Body::Http2(_) | Body::Stream(_) => {}
        }
    }
}

impl http_body::Body for Body {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        match self.get_mut() {
            Body::Empty => Poll::Ready(None),
            full @ Body::Full(_) => match std::mem::take(full) {
                Body::Full(bytes) => Poll::Ready(Some(Ok(Frame::data(bytes)))),
                _ => Poll::Ready(None),
            },
            Body::Client(body) => body.poll_frame(cx),
            Body::Upstream(body) => body.poll_frame(cx),
            Body::Http2(body) => body.poll_frame(cx),
            Body::Observed(body) => body.poll_frame(cx),
            Body::Encoded(body) => body.poll_frame(cx),
            Body::Stream(body) => body.as_mut().poll_frame(cx),
        }
    }

    fn is_end_stream(&self) -> bool {
        match self {
            Body::Empty => true,
            Body::Full(_) => false,
            Body::Client(body) => body.is_end(),
            Body::Upstream(body) => body.is_end(),
            Body::Http2(body) => body.is_end(),
            Body::Observed(body) => body.is_end(),
            Body::Encoded(body) => body.is_end(),
            Body::Stream(body) => body.is_end_stream(),
        }
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            Body::Empty => SizeHint::with_exact(0),
            Body::Full(bytes) => SizeHint::with_exact(bytes.len() as u64),
            Body::Client(body) => body.size_hint(),
            Body::Upstream(body) => body.size_hint(),
            Body::Http2(body) => body.size_hint(),
            Body::Observed(body) => body.size_hint(),
            Body::Encoded(_) => SizeHint::default(),
            Body::Stream(body) => body.size_hint(),
        }
    }
}

impl std::fmt::Debug for Body {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Body::Empty => "Empty",
            Body::Full(_) => "Full",
            Body::Client(_) => "Client",
            Body::Upstream(_) => "Upstream",
            Body::Http2(_) => "Http2",
            Body::Observed(_) => "Observed",
            Body::Encoded(_) => "Encoded",
            Body::Stream(_) => "Stream",
        })
    }
}
