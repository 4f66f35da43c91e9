//! Bodies received over HTTP/2, with the size limit and idle timeout that hyper does not enforce.

use std::cell::Cell;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};

use bytes::Bytes;
use http_body::{Body as _, Frame, SizeHint};
use tidegate_policy::budget::{ApiShares, Permit, Resource, Shed};

use super::{BodyError, memory::STREAM_BUFFER_BYTES};
use crate::server::UploadDeadline;
use crate::time_limit::TimeLimit;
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
    pause: TimeLimit,
    deadline: Deadline,
    /// Applies until the response begins.
    upload_deadline: Option<UploadDeadline>,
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
        pause: TimeLimit,
    ) -> Http2Body {
        Http2Body {
            incoming,
            sender,
            remaining: bytes_max,
            bytes_max: bytes_max.unwrap_or(u64::MAX),
            pause,
            upload_deadline: None,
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

    /// Limits the time of the whole body, until the response begins.
    pub(crate) fn with_deadline(mut self, deadline: Option<UploadDeadline>) -> Http2Body {
        self.upload_deadline = deadline;
        self
    }

    /// Allows a pause of `limit`, unless a longer one is allowed. Call it before the body is read.
    pub fn allow_pause(&mut self, limit: TimeLimit) {
        self.pause = self.pause.or_longer(limit);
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
                self.deadline.arm_once(self.pause.time);
                while self.deadline.poll_expired(cx).is_ready() {
                    if !self.has_response() {
                        return Poll::Ready(Some(Err(match self.sender {
                            Sender::Client => BodyError::ClientTimeout(self.pause),
                            Sender::Upstream => BodyError::UpstreamTimeout(self.pause),
                        })));
                    }
                    self.deadline.arm(self.pause.time);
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

    fn has_response(&self) -> bool {
        self.is_responding.as_ref().is_some_and(|flag| flag.get())
    }

    fn count(&mut self, frame: Frame<Bytes>) -> Result<Frame<Bytes>, BodyError> {
        if let Some(deadline) = self.upload_deadline.filter(|_| !self.has_response()) {
            deadline.check()?;
        }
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
