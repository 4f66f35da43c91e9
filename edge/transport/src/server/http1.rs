//! Serves HTTP/1 on one connection: reads a head, calls the handler, sends the response, and
//! repeats.

use std::cell::RefMut;
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use http::{Method, Version};

use super::accept::Worker;
use super::connection::ClientConnection;
use super::half_close::Awaiting;
use super::respond::{ResponseOutcome, queue_rejection, respond};
use super::tunnel::tunnel;
use super::{ConnectionInfo, Handler, Limits, Rejection, Reply};
use crate::body::Body;
use crate::expectation::Expectation;
use crate::h1::{
    Framing, HeadLimits, HeadScan, MessageKind, RequestHead, RequestLines, WriteBuffer,
    rejected_head,
};
use crate::message::{InterimResponses, Request, RequestParts};
use crate::timers::{Deadline, ticks, to_ticks};
use crate::upstream::UpgradedIo;

/// The first head of an HTTP/2 connection with prior knowledge, as an HTTP/1 parser sees it (RFC 9113 §3.4).
const HTTP2_PREFACE_HEAD: &[u8] = b"PRI * HTTP/2.0\r\n\r\n";

/// Idle timeout of a lingering close, after an early response (RFC 9112 §9.6).
const LINGER: Duration = Duration::from_secs(1);

/// Maximum duration of a lingering close.
const LINGER_MAX: Duration = Duration::from_secs(30);

/// Maximum bytes read and discarded in a lingering close.
const LINGER_BYTES_MAX: usize = 8 * 1024 * 1024;

/// State that the serving task keeps between requests.
pub(super) struct Session {
    pub(super) connection: Rc<ClientConnection>,
    pub(super) deadline: Deadline,
    scan: HeadScan,
    requests: u64,
}

/// The outcome of serving HTTP/1.
pub(super) enum ServeOutcome {
    Closed,
    /// The client speaks HTTP/2 by prior knowledge; nothing of it was consumed.
    Http2(Rc<ClientConnection>),
}

enum ReadOutcome {
    Head(RequestHead),
    Http2,
    Closed,
    /// With what can be read of the head.
    Rejected(Rejection, Option<Box<RequestParts>>),
    /// No request yet, but the batch has not written the last response.
    Unflushed,
}

/// Serves a connection until it closes.
pub(super) async fn serve<H: Handler>(
    worker: &Worker<H>,
    connection: Rc<ClientConnection>,
    info: &Rc<ConnectionInfo>,
) -> ServeOutcome {
    let mut session = Session {
        connection,
        deadline: Deadline::new(),
        scan: HeadScan::default(),
        requests: 0,
    };
    loop {
        let outcome = session.read_head(worker).await;
        let is_flushed = session.out().is_flushed();
        if !is_flushed && session.flush(worker.limits.write_timeout).await.is_err() {
            return ServeOutcome::Closed;
        }
        let head = match outcome {
            ReadOutcome::Head(head) => head,
            ReadOutcome::Unflushed => continue,
            ReadOutcome::Http2 => return ServeOutcome::Http2(session.connection),
            ReadOutcome::Closed => return ServeOutcome::Closed,
            ReadOutcome::Rejected(rejection, request) => {
                if let Some(request) = request {
                    worker.handler.rejected_request(rejection, &request, info);
                }
                session.reject(worker, rejection, true).await;
                return ServeOutcome::Closed;
            }
        };
        session.requests += 1;
        match session.handle_request(worker, head, info).await {
            Next::Request => {}
            Next::Close => {
                session.linger().await;
                return ServeOutcome::Closed;
            }
            Next::Abort => return ServeOutcome::Closed,
            Next::Tunnel(upstream) => {
                let idle = worker.limits.upgrade_idle_timeout;
                if let Some((io, read)) = session.connection.into_parts() {
                    tunnel(io, read, *upstream, idle).await;
                }
                return ServeOutcome::Closed;
            }
        }
    }
}

/// The next action after a response.
enum Next {
    /// The next request.
    Request,
    /// An orderly close.
    Close,
    /// An immediate close: the client has disconnected, or must see that its response is
    /// incomplete.
    Abort,
    /// Bytes in both directions.
    Tunnel(Box<UpgradedIo>),
}

impl Session {
    /// Returns the output that is queued for the client.
    pub(super) fn out(&self) -> RefMut<'_, WriteBuffer> {
        self.connection.wire.out.borrow_mut()
    }

    /// Waits for the next request. A response that is still queued is written with the worker's
    /// batch meanwhile; the caller writes any remainder.
    async fn read_head<H: Handler>(&mut self, worker: &Worker<H>) -> ReadOutcome {
        let limits = &worker.limits;
        let has_bytes = !self.connection.receive.borrow().incoming.bytes.is_empty();
        self.deadline.arm(if has_bytes {
            limits.head_timeout
        } else {
            limits.idle_timeout
        });
        let mut started = has_bytes;
        let mut is_batched = false;
        poll_fn(|cx| {
            let outcome = self.poll_head(worker, &mut started, cx);
            if outcome.is_ready() || self.out().is_flushed() {
                return outcome;
            }
            if std::mem::replace(&mut is_batched, true) {
                return Poll::Ready(ReadOutcome::Unflushed);
            }
            self.connection
                .wire
                .write_with_batch(MessageKind::Responses, cx);
            Poll::Pending
        })
        .await
    }

    fn poll_head<H: Handler>(
        &mut self,
        worker: &Worker<H>,
        started: &mut bool,
        cx: &mut Context<'_>,
    ) -> Poll<ReadOutcome> {
        let limits = &worker.limits;
        let connection = Rc::clone(&self.connection);
        let mut receive = connection.receive.borrow_mut();
        loop {
            if !receive.incoming.bytes.is_empty() {
                match self.take_head(&mut receive.incoming.bytes, limits) {
                    Ok(Some(outcome)) => return Poll::Ready(outcome),
                    Ok(None) => {}
                    Err(rejection) => {
                        let request = rejected_head(&receive.incoming.bytes);
                        return Poll::Ready(ReadOutcome::Rejected(rejection, request));
                    }
                }
            }
            let is_idle = receive.incoming.bytes.is_empty();
            if is_idle && worker.draining.get() {
                return Poll::Ready(ReadOutcome::Closed);
            }
            if !is_idle && !*started {
                *started = true;
                self.deadline.arm(limits.head_timeout);
            }
            match receive
                .incoming
                .poll_read_head(&mut connection.wire.io.borrow_mut(), cx)
            {
                Poll::Ready(Ok(0) | Err(_)) => return Poll::Ready(ReadOutcome::Closed),
                Poll::Ready(Ok(_)) => {}
                Poll::Pending => {
                    std::task::ready!(self.deadline.poll_expired(cx));
                    return Poll::Ready(if is_idle {
                        ReadOutcome::Closed
                    } else {
                        ReadOutcome::Rejected(Rejection::HeadTimeout, None)
                    });
                }
            }
        }
    }

    /// Parses a complete head from the front of the read buffer.
    fn take_head(
        &mut self,
        input: &mut bytes::BytesMut,
        limits: &Limits,
    ) -> Result<Option<ReadOutcome>, Rejection> {
        if input.starts_with(b"\r\n") {
            // RFC 9112 §2.2: an empty line before a request line is skipped.
            bytes::Buf::advance(input, 2);
            self.scan = HeadScan::default();
        }
        if self.requests == 0 && input.starts_with(HTTP2_PREFACE_HEAD) {
            return Ok(Some(ReadOutcome::Http2));
        }
        let limits = HeadLimits {
            head_bytes_max: limits.head_bytes_max,
            fields_max: limits.fields_max,
            target_bytes_max: limits.target_bytes_max,
        };
        let read = |text: &[u8]| RequestLines::read(text, &limits);
        let Some((lines, text)) = self.scan.take(input, limits.head_bytes_max, read)? else {
            return match first_line_length(input) {
                // Report an oversized target as such, rather than as an oversized head.
                None if input.len() > limits.target_bytes_max + 64 => {
                    Err(crate::h1::HeadError::TargetTooLong.into())
                }
                _ => Ok(None),
            };
        };
        Ok(Some(match lines.into_head(text.clone()) {
            Ok(head) => ReadOutcome::Head(head),
            Err(error) => ReadOutcome::Rejected(error.into(), rejected_head(&text)),
        }))
    }

    async fn handle_request<H: Handler>(
        &mut self,
        worker: &Worker<H>,
        mut head: RequestHead,
        info: &Rc<ConnectionInfo>,
    ) -> Next {
        let bytes_max = worker.limits.request_body_bytes_max;
        if let (Framing::Length(length), Some(max)) = (head.framing, bytes_max)
            && length > max
        {
            let (rejection, request) = (Rejection::BodyTooLarge, &head.parts);
            worker.handler.rejected_request(rejection, request, info);
            self.reject(worker, rejection, request.method != Method::HEAD)
                .await;
            return Next::Abort;
        }
        head.parts.interim = InterimResponses::for_request(head.parts.version, &head.parts.headers);
        if head.expects_continue {
            let expectation = Expectation::new(worker.limits.continue_timeout);
            head.parts.interim.expectation = Some(Rc::new(expectation));
        }
        let interim = head.parts.interim.clone();
        let body = self
            .connection
            .begin_body(&head, &worker.limits)
            .map_or(Body::Empty, Body::Client);
        let mut meta = RequestMeta {
            method: head.parts.method.clone(),
            version: head.parts.version,
            keep_alive: head.keep_alive,
        };
        let parts = head.parts;
        let reply = {
            let mut handling = pin!(worker.handler.handle(Request { parts, body }, info));
            poll_fn(|cx| match handling.as_mut().poll(cx) {
                Poll::Ready(reply) => Poll::Ready(Some(reply)),
                Poll::Pending if self.poll_interim(&interim, cx).is_ready() => Poll::Ready(None),
                Poll::Pending => self
                    .connection
                    .poll_disconnected(Awaiting::ResponseHead, cx)
                    .map(|()| {
                        // Still send the request of a client that does not wait for responses, such
                        // as a beacon.
                        crate::h1::write_batch();
                        None
                    }),
            })
            .await
        };
        // Interim responses that arrived with the final one are written with it.
        self.queue_interim(&interim);
        self.connection.begin_final_response();
        let Some(reply) = reply else {
            return Next::Abort;
        };
        meta.keep_alive &= !info.slot.is_closing();
        let with_body = meta.method != Method::HEAD;
        if let Some(rejection) = self.connection.rejection() {
            self.reject(worker, rejection, with_body).await;
            return Next::Abort;
        }
        match reply {
            Reply::Response(response) => match respond(self, worker, &meta, response).await {
                ResponseOutcome::KeepAlive => self.after_response(&worker.limits).await,
                ResponseOutcome::Close => Next::Close,
                ResponseOutcome::Abort => Next::Abort,
                ResponseOutcome::Rejected(rejection) => {
                    self.reject(worker, rejection, with_body).await;
                    Next::Abort
                }
            },
            Reply::Upgrade { response, upstream } => {
                crate::h1::upgrade_head(&response.headers, self.out().head());
                let flushed = self.flush(worker.limits.write_timeout).await;
                flushed.map_or(Next::Abort, |()| Next::Tunnel(upstream))
            }
        }
    }

    /// Appends the buffered interim responses to the connection's output.
    #[inline]
    fn queue_interim(&self, interim: &InterimResponses) {
        if let Some(mut heads) = interim.take() {
            self.out().head().append(&mut heads);
        }
    }

    /// Sends pending interim responses; ready if the client has disconnected. Unwritten bytes stay
    /// queued before the final response.
    fn poll_interim(&self, interim: &InterimResponses, cx: &mut Context<'_>) -> Poll<()> {
        self.queue_interim(interim);
        if self.out().is_flushed() {
            return Poll::Pending;
        }
        match self.connection.wire.poll_write(cx) {
            Poll::Ready(Err(_)) => Poll::Ready(()),
            Poll::Ready(Ok(())) | Poll::Pending => Poll::Pending,
        }
    }

    /// Makes the connection ready for the next request by reading what the handler left of the body.
    async fn after_response(&mut self, limits: &Limits) -> Next {
        if self.connection.body_is_done() {
            return Next::Request;
        }
        self.connection.abandon_body();
        let mut left = limits.discard_bytes_max;
        if poll_fn(|cx| self.connection.poll_discard(&mut left, cx)).await {
            Next::Request
        } else {
            Next::Close
        }
    }

    /// Sends an error response for a rejected message, and closes in a way that lets the client
    /// read it.
    async fn reject<H: Handler>(
        &mut self,
        worker: &Worker<H>,
        rejection: Rejection,
        with_body: bool,
    ) {
        worker.handler.rejected(rejection);
        queue_rejection(rejection, with_body, &mut self.out());
        if self.flush(worker.limits.write_timeout).await.is_ok() {
            self.linger().await;
        }
    }

    /// Writes what is queued; fails if the client reads nothing for `timeout`.
    pub(super) async fn flush(&self, timeout: Duration) -> std::io::Result<()> {
        self.deadline.arm(timeout);
        poll_fn(|cx| {
            let taken = self.out().total_written();
            let written = self.connection.wire.poll_write(cx);
            if self.out().total_written() != taken {
                self.deadline.arm(timeout);
            }
            if written.is_pending() && self.deadline.poll_expired(cx).is_ready() {
                return Poll::Ready(Err(std::io::ErrorKind::TimedOut.into()));
            }
            written
        })
        .await
    }

    /// Lingering close: shuts down the sending half and reads the remaining input, so that it does
    /// not cause a reset that destroys the response in transit (RFC 9112 §9.6). Clients send large
    /// bodies completely before they read the response.
    async fn linger(&mut self) {
        self.deadline.arm(LINGER);
        let last = ticks() + to_ticks(LINGER_MAX);
        let mut shut = false;
        let mut dropped = 0;
        self.connection.abandon_body();
        poll_fn(|cx| {
            let mut io = self.connection.wire.io.borrow_mut();
            if !shut {
                let io = std::pin::Pin::new(&mut *io);
                shut = tokio::io::AsyncWrite::poll_shutdown(io, cx).is_ready();
            }
            let incoming = &mut self.connection.receive.borrow_mut().incoming;
            while dropped <= LINGER_BYTES_MAX {
                incoming.bytes.clear();
                match incoming.poll_read(&mut io, cx) {
                    Poll::Ready(Ok(0) | Err(_)) => return Poll::Ready(()),
                    Poll::Ready(Ok(_)) if ticks() >= last => return Poll::Ready(()),
                    Poll::Ready(Ok(read)) => {
                        dropped += read;
                        self.deadline.arm(LINGER);
                    }
                    Poll::Pending => break,
                }
            }
            // Beyond the limit too: the client's writes block, which gives it time to read the response.
            self.deadline.poll_expired(cx)
        })
        .await;
    }
}

/// The request properties needed to write its response.
pub(super) struct RequestMeta {
    pub(super) method: Method,
    pub(super) version: Version,
    pub(super) keep_alive: bool,
}

fn first_line_length(input: &[u8]) -> Option<usize> {
    memchr::memchr(b'\n', input)
}
