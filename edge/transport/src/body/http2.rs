//! Bodies received over HTTP/2, with the size limit and idle timeout that hyper does not enforce.

use std::cell::Cell;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use http_body::{Body as _, Frame, SizeHint};
use tidegate_policy::budget::{ApiShares, Permit, Resource, Shed};

use super::{BodyError, memory::STREAM_BUFFER_BYTES};
use crate::timers::Deadline;
use crate::upstream::ActiveStream;

/// The side that sent the body, to which a broken stream is attributed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sender {
    Client,
    Upstream,
}

/// A body received over HTTP/2.
pub struct Http2Body {
    incoming: hyper::body::Incoming,
    sender: Sender,
    remaining: Option<u64>,
    bytes_max: u64,
    idle_timeout: Duration,
    deadline: Deadline,
    /// Whether the response to this request is being sent.
    is_responding: Option<Rc<Cell<bool>>>,
    stream: Option<ActiveStream>,
    /// The API that the flow-control window counts for, and its memory while the window can fill.
    window: Option<(ApiShares, Option<Permit>)>,
}

impl std::fmt::Debug for Http2Body {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Http2Body")
    }
}

impl Http2Body {
    pub(crate) fn new(
        incoming: hyper::body::Incoming,
        sender: Sender,
        bytes_max: Option<u64>,
        idle_timeout: Duration,
    ) -> Http2Body {
        Http2Body {
            incoming,
            sender,
            remaining: bytes_max,
            bytes_max: bytes_max.unwrap_or(u64::MAX),
            idle_timeout,
            deadline: Deadline::new(),
            is_responding: None,
            stream: None,
            window: None,
        }
    }

    /// Keeps `stream` counted as long as the body lives.
    pub(crate) fn with_stream(mut self, stream: ActiveStream) -> Http2Body {
        self.stream = Some(stream);
        self
    }

    /// Lets a request pause while `is_responding` is set. The client of a two-way stream may only listen, and the response has
    /// its own timeouts.
    pub(crate) fn with_response(mut self, is_responding: Rc<Cell<bool>>) -> Http2Body {
        self.is_responding = Some(is_responding);
        self
    }

    /// Sets the longest pause. Call it before the body is read.
    pub fn set_idle_timeout(&mut self, timeout: Duration) {
        self.idle_timeout = timeout;
    }

    /// Counts the flow-control window against `shares` whenever no reader waits for data, because only then can it fill.
    ///
    /// # Errors
    /// The API has its share of memory.
    pub fn count_unread_window(&mut self, shares: &ApiShares) -> Result<(), Shed> {
        let memory = shares.acquire(Resource::Memory, STREAM_BUFFER_BYTES)?;
        self.window = Some((shares.clone(), Some(memory)));
        Ok(())
    }

    pub(super) fn poll_frame(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let frame = Pin::new(&mut self.incoming).poll_frame(cx);
        if let Some((shares, memory)) = &mut self.window {
            if !matches!(frame, Poll::Ready(Some(Ok(_)))) || self.incoming.is_end_stream() {
                *memory = None;
            } else if memory.is_none() {
                *memory = Some(shares.charge(Resource::Memory, STREAM_BUFFER_BYTES));
            }
        }
        match frame {
            Poll::Ready(Some(Ok(frame))) => {
                self.deadline.disarm();
                Poll::Ready(Some(self.count(frame)))
            }
            Poll::Ready(Some(Err(error))) => Poll::Ready(Some(Err(self.classify(error)))),
            Poll::Ready(None) => Poll::Ready(None),
            Poll::Pending => {
                self.deadline.arm_once(self.idle_timeout);
                while self.deadline.poll_expired(cx).is_ready() {
                    if !self.is_responding.as_ref().is_some_and(|it| it.get()) {
                        return Poll::Ready(Some(Err(BodyError::Timeout)));
                    }
                    self.deadline.arm(self.idle_timeout);
                }
                Poll::Pending
            }
        }
    }

    pub(super) fn is_end(&self) -> bool {
        self.incoming.is_end_stream()
    }

    pub(super) fn size_hint(&self) -> SizeHint {
        self.incoming.size_hint()
    }

    fn count(&mut self, frame: Frame<Bytes>) -> Result<Frame<Bytes>, BodyError> {
        if let (Some(remaining), Some(data)) = (self.remaining.as_mut(), frame.data_ref()) {
            *remaining = remaining
                .checked_sub(data.len() as u64)
                .ok_or(BodyError::TooLarge {
                    bytes_max: self.bytes_max,
                })?;
        }
        Ok(frame)
    }

    fn classify(&self, error: hyper::Error) -> BodyError {
        let is_aborted = error.is_canceled() || error.is_closed() || error.is_incomplete_message();
        let stream = self.stream.as_ref();
        match self.sender {
            _ if stream.is_some_and(ActiveStream::is_request_too_large) => {
                BodyError::RequestTooLarge
            }
            Sender::Client if is_aborted => BodyError::ClientAborted,
            Sender::Upstream if is_aborted => BodyError::UpstreamAborted,
            Sender::Client | Sender::Upstream => BodyError::Http2(error),
        }
    }
}
