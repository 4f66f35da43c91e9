//! The state of one HTTP/1 client connection that its serving task and the request's body share.
//!
//! Both live on one thread; borrows last for one poll step and never span a call into a body or handler.

use std::{
    cell::{Cell, RefCell},
    io,
    rc::Rc,
    task::{Context, Poll},
    time::Duration,
};

use bytes::{Bytes, BytesMut};
use http_body::{Frame, SizeHint};

use super::{
    Limits, Rejection, UploadDeadline,
    half_close::{Awaiting, HalfClose},
};
use crate::{
    body::BodyError,
    expectation::Expectation,
    h1::{BodyDecoder, Decoded, Framing, Http1Stream, MessageKind, ReadBuffer, RequestHead},
    io::Io,
    time_limit::TimeLimit,
    timers::Deadline,
};

/// Maximum bytes of pipelined requests read ahead during a response; the rest stay in the socket.
const READ_AHEAD_BYTES_MAX: usize = 16 * 1024;

pub(crate) struct ClientConnection {
    pub(super) wire: Rc<Http1Stream>,
    pub(super) receive: RefCell<ReceiveState>,
    /// Counts messages, so that a body kept beyond its exchange cannot read the next message.
    message: Cell<u64>,
    body_timeout: Duration,
}

/// The receiving half.
pub(super) struct ReceiveState {
    pub(super) incoming: ReadBuffer,
    decoder: BodyDecoder,
    continuation: ContinueState,
    /// Present until a client that waits for `100 Continue` gets it or stops waiting.
    expectation: Option<Rc<Expectation>>,
    half_close: Option<Box<HalfClose>>,
    /// Content bytes the body may still have.
    bytes_allowed: u64,
    bytes_max: u64,
    deadline: Deadline,
    /// Applies until the final response begins.
    upload_deadline: Option<UploadDeadline>,
    /// Why the body failed, if the client caused it.
    rejection: Option<Rejection>,
    broken: bool,
}

/// State of `100 Continue` (RFC 9110 §10.1.1), which is sent when the body is first polled.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ContinueState {
    /// Not needed, or already handled.
    Done,
    Due,
    /// It is in the wire's queue, so nothing can overtake it.
    Queued,
    /// The final response came first. The client may never send its body.
    Withheld,
}

impl ClientConnection {
    pub(super) fn new(io: Io, body_timeout: Duration) -> ClientConnection {
        ClientConnection {
            wire: Http1Stream::new(io),
            receive: RefCell::new(ReceiveState {
                incoming: ReadBuffer::new(MessageKind::Requests),
                decoder: BodyDecoder::Done,
                continuation: ContinueState::Done,
                expectation: None,
                half_close: None,
                bytes_allowed: u64::MAX,
                bytes_max: u64::MAX,
                deadline: Deadline::new(),
                upload_deadline: None,
                rejection: None,
                broken: false,
            }),
            message: Cell::new(0),
            body_timeout,
        }
    }

    /// Starts the body of a request; returns `None` if it has none.
    pub(super) fn begin_body(
        self: &Rc<Self>,
        head: &RequestHead,
        limits: &Limits,
    ) -> Option<ClientBody> {
        self.message.set(self.message.get() + 1);
        if head.framing == Framing::Empty {
            return None;
        }
        let mut receive = self.receive.borrow_mut();
        receive.decoder = BodyDecoder::new(head.framing);
        receive.bytes_max = limits.request_body_bytes_max.unwrap_or(u64::MAX);
        receive.upload_deadline = Some(UploadDeadline::after(limits.upload_timeout));
        receive.bytes_allowed = receive.bytes_max;
        receive.deadline.disarm();
        receive
            .expectation
            .clone_from(&head.parts.interim.expectation);
        receive.continuation = if head.expects_continue {
            ContinueState::Due
        } else {
            ContinueState::Done
        };
        Some(ClientBody {
            connection: Rc::clone(self),
            message: self.message.get(),
        })
    }

    /// Stops interim responses. From now on, reading the request body writes nothing, since that
    /// would corrupt the final response.
    pub(super) fn begin_final_response(&self) {
        let mut receive = self.receive.borrow_mut();
        receive.upload_deadline = None;
        receive.continuation = match receive.continuation {
            ContinueState::Due => ContinueState::Withheld,
            _ => ContinueState::Done,
        };
    }

    /// Becomes ready when the client disconnects while its response is being produced.
    ///
    /// Reads ahead a bounded number of pipelined bytes to detect this. A half-close is not a
    /// disconnect.
    pub(super) fn poll_disconnected(&self, awaiting: Awaiting, cx: &mut Context<'_>) -> Poll<()> {
        let mut receive = self.receive.borrow_mut();
        if !receive.decoder.is_done() {
            // The body's reader detects the disconnect.
            return Poll::Pending;
        }
        while receive.half_close.is_none() && receive.incoming.bytes.len() < READ_AHEAD_BYTES_MAX {
            let io = &mut self.wire.io.borrow_mut();
            match std::task::ready!(receive.incoming.poll_read_head(io, cx)) {
                Ok(1..) => {}
                // TLS reports a FIN without `close_notify` as this error.
                Err(error) if error.kind() != io::ErrorKind::UnexpectedEof => {
                    return Poll::Ready(());
                }
                Ok(0) | Err(_) => receive.half_close = Some(Box::new(HalfClose::new(awaiting))),
            }
        }
        match &mut receive.half_close {
            Some(half_close) => {
                half_close.poll_disconnected(&self.wire, self.message.get(), awaiting, cx)
            }
            None => Poll::Pending,
        }
    }

    /// Makes the request's body fail from now on. An HTTP/2 upstream may still hold it after its response.
    pub(super) fn abandon_body(&self) {
        self.message.set(self.message.get() + 1);
        // Its reader waits for the socket, whose waker the connection's own task is about to replace.
        self.receive.borrow().deadline.wake();
    }

    /// Whether the request's body is read to its end.
    pub(super) fn body_is_done(&self) -> bool {
        self.receive.borrow().decoder.is_done()
    }

    /// Whether the rest of the request's body is worth reading to save the connection.
    pub(super) fn body_is_discardable(&self, bytes_max: u64) -> bool {
        let receive = self.receive.borrow();
        if receive.broken || receive.continuation == ContinueState::Withheld {
            return false;
        }
        receive.decoder.size_hint().lower() <= bytes_max
    }

    /// Returns why the client's body failed, if the client caused it.
    pub(super) fn rejection(&self) -> Option<Rejection> {
        self.receive.borrow().rejection
    }

    fn poll_body(
        &self,
        message: u64,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        if message != self.message.get() {
            return Poll::Ready(Some(Err(BodyError::ClientAborted)));
        }
        let mut receive = self.receive.borrow_mut();
        if receive.broken {
            return Poll::Ready(Some(Err(BodyError::ClientAborted)));
        }
        let result = std::task::ready!(receive.poll_frame(&self.wire, self.body_timeout, cx));
        if let Err(error) = &result {
            receive.broken = true;
            receive.rejection = error.rejection();
        }
        Poll::Ready(result.transpose())
    }

    /// Reads and drops up to `bytes_max` bytes of the request's body; returns whether its end was reached.
    pub(super) fn poll_discard(&self, bytes_left: &mut u64, cx: &mut Context<'_>) -> Poll<bool> {
        loop {
            if self.body_is_done() {
                return Poll::Ready(true);
            }
            match std::task::ready!(self.poll_body(self.message.get(), cx)) {
                None => return Poll::Ready(true),
                Some(Err(_)) => return Poll::Ready(false),
                Some(Ok(frame)) => {
                    let length = frame.data_ref().map_or(0, Bytes::len) as u64;
                    match bytes_left.checked_sub(length) {
                        Some(left) => *bytes_left = left,
                        None => return Poll::Ready(false),
                    }
                }
            }
        }
    }

    /// Returns the stream and its buffered input, for another protocol. The exchange must be over.
    pub(super) fn into_parts(self: Rc<Self>) -> Option<(Io, BytesMut)> {
        let connection = Rc::into_inner(self)?;
        Some((
            connection.wire.into_io()?,
            connection.receive.into_inner().incoming.bytes,
        ))
    }
}

impl ReceiveState {
    fn poll_frame(
        &mut self,
        wire: &Http1Stream,
        timeout: Duration,
        cx: &mut Context<'_>,
    ) -> Poll<Result<Option<Frame<Bytes>>, BodyError>> {
        loop {
            match self.decoder.decode(&mut self.incoming.bytes) {
                Err(error) => return Poll::Ready(Err(BodyError::Malformed(error))),
                Ok(Decoded::End) => return Poll::Ready(Ok(None)),
                Ok(Decoded::Trailers(trailers)) => {
                    return Poll::Ready(Ok(Some(Frame::trailers(trailers))));
                }
                Ok(Decoded::Data(data)) => {
                    self.upload_deadline.map_or(Ok(()), UploadDeadline::check)?;
                    let bytes_max = self.bytes_max;
                    let Some(left) = self.bytes_allowed.checked_sub(data.len() as u64) else {
                        return Poll::Ready(Err(BodyError::TooLarge { bytes_max }));
                    };
                    self.bytes_allowed = left;
                    self.continuation = ContinueState::Done;
                    self.resolve_expectation();
                    self.deadline.disarm();
                    return Poll::Ready(Ok(Some(Frame::data(data))));
                }
                Ok(Decoded::NeedMore) => {}
            }
            self.poll_continuation(wire, cx).map_err(BodyError::Io)?;
            match self.incoming.poll_read(&mut wire.io.borrow_mut(), cx) {
                Poll::Ready(Ok(0) | Err(_)) => return Poll::Ready(Err(BodyError::ClientAborted)),
                Poll::Ready(Ok(_)) => {}
                Poll::Pending => {
                    self.deadline.arm_once(timeout);
                    return self
                        .deadline
                        .poll_expired(cx)
                        .map(|()| Err(BodyError::ClientTimeout(TimeLimit::client_pause(timeout))));
                }
            }
        }
    }

    fn resolve_expectation(&mut self) {
        if let Some(expectation) = self.expectation.take() {
            expectation.resolve();
        }
    }

    fn poll_continuation(&mut self, wire: &Http1Stream, cx: &mut Context<'_>) -> io::Result<()> {
        if self.continuation == ContinueState::Due {
            if self
                .expectation
                .as_ref()
                .is_some_and(|expectation| expectation.is_deferred(cx))
            {
                return Ok(());
            }
            self.resolve_expectation();
            let mut out = wire.out.borrow_mut();
            out.head()
                .extend_from_slice(b"HTTP/1.1 100 Continue\r\n\r\n");
            self.continuation = ContinueState::Queued;
        }
        if self.continuation == ContinueState::Queued && wire.poll_write(cx)?.is_ready() {
            self.continuation = ContinueState::Done;
        }
        Ok(())
    }
}

/// The body of a request received over HTTP/1.
pub struct ClientBody {
    connection: Rc<ClientConnection>,
    message: u64,
}

impl std::fmt::Debug for ClientBody {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ClientBody")
    }
}

impl ClientBody {
    pub(crate) fn poll_frame(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        self.connection.poll_body(self.message, cx)
    }

    pub(crate) fn is_end(&self) -> bool {
        self.message == self.connection.message.get() && self.connection.body_is_done()
    }

    pub(crate) fn size_hint(&self) -> SizeHint {
        if self.message == self.connection.message.get() {
            self.connection.receive.borrow().decoder.size_hint()
        } else {
            SizeHint::default()
        }
    }
}
