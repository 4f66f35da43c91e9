//! One exchange over an HTTP/1 connection: the request goes out and the response comes in at the same time.

use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use http::StatusCode;
use http::header;
use http_body::{Body as _, Frame, SizeHint};
use tidegate_policy::Headers;
use tidegate_policy::budget::{Permit, Resource};

use super::pool::{LeasedConnection, Pool};
use super::repeat::{KeptBody, tolerates_duplicate};
use super::reuse::{logs_in_connection, may_close_unannounced};
use super::{TimeoutPhase, UpstreamError, UpstreamReply};
use crate::body::{BULK_FRAME_BYTES_MIN, Body, BodyError, SHORT_BYTES_MAX, STREAM_BUFFER_BYTES};
use crate::expectation::Expectation;
use crate::h1::{
    BodyDecoder, BodyEncoder, Decoded, Framing, HeadError, HeadLimits, HeadScan, MessageKind,
    PumpError, PumpStatus, RequestFraming, ResponseHead, ResponseLines, SmallMessage, interim_head,
    poll_pump, request_head,
};
use crate::message::{RequestParts, Response};
use crate::time_limit::TimeLimit;

/// Limits of a response head; the same numbers that clients are held to.
const RESPONSE_LIMITS: HeadLimits = HeadLimits {
    head_bytes_max: 64 * 1024,
    fields_max: 128,
    target_bytes_max: 0,
};

/// Maximum interim responses before the final one.
const INTERIM_MAX: usize = 16;

/// An exchange that failed without a response.
struct Failure {
    error: UpstreamError,
    /// No response byte was received: the upstream may not have seen the request.
    no_response_bytes: bool,
    /// No byte of the request had been taken by the socket: the upstream has certainly not seen it.
    is_unsent: bool,
    /// The unread body of a request whose `Expect` the upstream rejected.
    unread_body: Option<Box<Body>>,
}

/// Sends a request, on a pooled connection if there is one.
///
/// The upstream may close a pooled connection while the request is in transit. The request is then
/// retried once on a new connection, if its body was kept and it cannot take effect twice (RFC 9110
/// §9.2.2, RFC 9112 §9.3.1). An upstream that does not support `Expect` gets the request again
/// without it (RFC 9110 §10.1.1).
pub(super) async fn send(
    pool: &Rc<Pool>,
    leased: Option<LeasedConnection>,
    parts: &RequestParts,
    mut body: Body,
) -> Result<UpstreamReply, UpstreamError> {
    let leased = match leased.or_else(|| pool.lease_idle()) {
        Some(leased) => leased,
        None => pool.lease(true).await?,
    };
    parts.interim.set_sending();
    let is_repeatable = tolerates_duplicate(pool, parts);
    let copy = if leased.is_reused {
        KeptBody::of(&mut body, parts, is_repeatable, pool)
    } else {
        None
    };
    let failure = match exchange(leased, parts, body).await {
        Ok(reply) => return Ok(reply),
        Err(failure) => failure,
    };
    let is_connection_loss = matches!(failure.error, UpstreamError::Io(_) | UpstreamError::Closed);
    let is_retryable = is_repeatable || failure.is_unsent;
    let copy = copy.filter(|_| is_connection_loss && failure.no_response_bytes && is_retryable);
    let copy = copy.and_then(KeptBody::into_body);
    match copy.or(failure.unread_body.map(|body| *body)) {
        Some(body) => {
            // Boxed: retries are rare, and would double the size of every exchange's future.
            let retry = Box::pin(async {
                let leased = pool.lease(false).await?;
                let sent = exchange(leased, parts, body).await;
                sent.map_err(|failure| failure.error)
            });
            retry.await
        }
        None => Err(failure.error),
    }
}

async fn exchange(
    mut leased: LeasedConnection,
    parts: &RequestParts,
    body: Body,
) -> Result<UpstreamReply, Failure> {
    let framing = match body.size_hint().exact() {
        Some(0) => Framing::Empty,
        Some(length) => Framing::Length(length),
        None => Framing::Chunked,
    };
    let upgrade = framing == Framing::Empty && parts.headers.find(&header::UPGRADE).is_some();
    let (connection, target) = leased.connection_and_target();
    let expectation = parts.interim.expectation.as_deref();
    let expectation =
        expectation.filter(|expectation| !body.is_replayable() && expectation.defer());
    let hop = RequestFraming {
        framing,
        keep_alive: target.options().keep_alive,
        upgrade,
        expects_continue: expectation.is_some(),
    };
    let out = &connection.wire.out;
    request_head(parts, target.authority(), hop, out.borrow_mut().head());
    let taken = connection.total_written();
    let mut exchange = Exchange {
        sending: Some(Sending {
            body,
            encoder: BodyEncoder::new(framing),
            small: SmallMessage::Queue,
        }),
        is_sent: false,
        awaits_client: false,
        taken,
        scan: HeadScan::default(),
        buffers: None,
        leased,
    };
    let mut waiting = HeadWait {
        request: parts,
        has_response_bytes: false,
        interim: 0,
    };
    let head = poll_fn(|cx| exchange.poll_head(&mut waiting, cx)).await;
    match head {
        Ok(head)
            if head.status == StatusCode::EXPECTATION_FAILED
                && expectation.is_some_and(Expectation::resolve) =>
        {
            Err(Failure {
                error: UpstreamError::Closed,
                no_response_bytes: false,
                is_unsent: false,
                unread_body: exchange.sending.map(|sending| Box::new(sending.body)),
            })
        }
        Ok(mut head) => {
            head.keep_alive &= !logs_in_connection(&parts.headers);
            Ok(exchange.into_reply(head, upgrade))
        }
        Err(error) => Err(Failure {
            error,
            no_response_bytes: !waiting.has_response_bytes,
            is_unsent: exchange.leased.connection().total_written() == taken,
            unread_body: None,
        }),
    }
}

/// State while waiting for the response head.
struct HeadWait<'a> {
    request: &'a RequestParts,
    has_response_bytes: bool,
    interim: usize,
}

/// The state of an exchange, from its first byte until the response's body is read.
struct Exchange {
    /// The request as long as some of it must still be sent.
    sending: Option<Sending>,
    /// Whether the whole request was sent.
    is_sent: bool,
    /// Whether nothing can be sent before the client sends more.
    awaits_client: bool,
    /// Bytes written when the read timeout was last armed, including those queued for a batch.
    taken: u64,
    scan: HeadScan,
    /// Counts the buffers of a long response.
    buffers: Option<Box<Permit>>,
    leased: LeasedConnection,
}

struct Sending {
    body: Body,
    encoder: BodyEncoder,
    /// For the first attempt to send.
    small: SmallMessage,
}

impl Exchange {
    /// Sends what can be sent. A write error stops only the sending: an upstream may respond before
    /// it closes.
    fn poll_send(&mut self, cx: &mut Context<'_>) -> Result<(), UpstreamError> {
        let Some(Sending {
            body,
            encoder,
            small,
        }) = &mut self.sending
        else {
            return Ok(());
        };
        let wire = &self.leased.connection().wire;
        self.awaits_client = false;
        match poll_pump(body, encoder, wire, std::mem::take(small), cx) {
            Ok(PumpStatus::Queued) => {
                // Start the timeout now: the task is not woken when the batch is written.
                let out = wire.out.borrow();
                self.taken = out.total_written() + out.queued() as u64;
                drop(out);
                wire.write_with_batch(MessageKind::Requests, cx);
                Ok(())
            }
            Ok(PumpStatus::AwaitsBody) => {
                self.awaits_client = true;
                Ok(())
            }
            Ok(PumpStatus::AwaitsReceiver) => Ok(()),
            Ok(PumpStatus::Sent) => {
                self.sending = None;
                self.is_sent = true;
                Ok(())
            }
            Err(PumpError::Io) => {
                self.sending = None;
                Ok(())
            }
            Err(PumpError::Body(error)) => Err(UpstreamError::RequestBody(error)),
            Err(PumpError::Length(_)) => Err(UpstreamError::Request("body length")),
        }
    }

    fn poll_head(
        &mut self,
        waiting: &mut HeadWait<'_>,
        cx: &mut Context<'_>,
    ) -> Poll<Result<ResponseHead, UpstreamError>> {
        self.poll_send(cx)?;
        loop {
            let connection = self.leased.connection();
            let input = &mut connection.incoming.bytes;
            let read = |text: &[u8]| ResponseLines::read(text, &RESPONSE_LIMITS);
            let taken = self.scan.take(input, RESPONSE_LIMITS.head_bytes_max, read);
            if let Some((lines, text)) = taken.map_err(UpstreamError::Protocol)? {
                let head = lines
                    .into_head(text, &waiting.request.method)
                    .map_err(UpstreamError::Protocol)?;
                if !is_interim(head.status) {
                    // A request with an unsafe method has had its effect, and must not be repeated.
                    if matches!(head.framing, Framing::Length(length) if length > SHORT_BYTES_MAX)
                        && waiting.request.method.is_safe()
                    {
                        self.buffers = Some(Box::new(self.leased.reserve_buffers()?));
                    }
                    return Poll::Ready(Ok(head));
                }
                let interim = &waiting.request.interim;
                if head.status != StatusCode::CONTINUE {
                    interim.push(|out| interim_head(head.status, &head.headers, out));
                } else if interim
                    .expectation
                    .as_deref()
                    .is_some_and(Expectation::resolve)
                {
                    // Reading the body sends the client its `100 Continue`.
                    self.poll_send(cx)?;
                }
                waiting.interim += 1;
                if waiting.interim > INTERIM_MAX {
                    return Poll::Ready(Err(UpstreamError::Protocol(HeadError::TooLarge)));
                }
                continue;
            }
            match connection.poll_read_head(cx) {
                Poll::Ready(Ok(0)) => return Poll::Ready(Err(UpstreamError::Closed)),
                Poll::Ready(Ok(_)) => waiting.has_response_bytes = true,
                Poll::Ready(Err(error)) => return Poll::Ready(Err(UpstreamError::Io(error))),
                Poll::Pending => {
                    let limit = waiting
                        .request
                        .read_limit(self.leased.target().options().read_timeout);
                    let expired = self.poll_idle_timeout(limit.time, cx);
                    return expired
                        .map(|()| Err(UpstreamError::Timeout(TimeoutPhase::Read, limit)));
                }
            }
        }
    }

    /// Becomes ready when the upstream has been idle for `timeout`. It is not idle while it waits
    /// for the client or keeps reading the request.
    fn poll_idle_timeout(&mut self, timeout: Duration, cx: &mut Context<'_>) -> Poll<()> {
        let connection = self.leased.connection();
        if self.awaits_client {
            connection.deadline.disarm();
            return Poll::Pending;
        }
        if connection.total_written() <= self.taken {
            connection.deadline.arm_once(timeout);
        } else {
            self.taken = connection.total_written();
            connection.deadline.arm(timeout);
        }
        connection.deadline.poll_expired(cx)
    }

    fn into_reply(mut self, mut head: ResponseHead, upgrade_requested: bool) -> UpstreamReply {
        let connection = self.leased.connection();
        connection.deadline.disarm();
        if let Some(seconds) = head.keep_alive_seconds {
            connection.limit_idle_time(seconds);
        }
        let options = self.leased.target().options();
        if options.closes_after_events
            && may_close_unannounced(&head.headers, options.tls.is_some())
        {
            head.keep_alive = false;
        }
        let (body, upgrade) = match head.status {
            StatusCode::SWITCHING_PROTOCOLS if upgrade_requested && self.is_sent => {
                (Body::Empty, Some(Box::new(self.leased.into_upgraded())))
            }
            // The switch was not requested: the connection is in an unknown state and closes with this reply.
            StatusCode::SWITCHING_PROTOCOLS => {
                head.status = StatusCode::BAD_GATEWAY;
                head.headers = Headers::default();
                (Body::Empty, None)
            }
            _ => (self.into_body(head.framing, head.keep_alive), None),
        };
        let response = Response {
            status: head.status,
            headers: head.headers,
            body,
        };
        UpstreamReply {
            response: Box::new(response),
            upgrade,
        }
    }

    /// Builds the response body. One that has arrived completely is taken whole, which frees the
    /// connection immediately.
    fn into_body(mut self, framing: Framing, keep_alive: bool) -> Body {
        let input = &mut self.leased.connection().incoming.bytes;
        let body = match framing {
            Framing::Empty if self.sending.is_none() => Body::Empty,
            Framing::Length(length) if self.sending.is_none() && input.len() as u64 >= length => {
                let length = usize::try_from(length).unwrap_or(input.len());
                Body::Full(input.split_to(length).freeze())
            }
            _ => {
                let decoder = BodyDecoder::new(framing);
                let body = UpstreamBody {
                    exchange: Some(self),
                    decoder,
                    keep_alive,
                };
                return Body::Upstream(Box::new(body));
            }
        };
        self.finish(keep_alive);
        body
    }

    /// Finishes the exchange; the connection returns to the pool if both messages are complete.
    fn finish(self, keep_alive: bool) {
        if keep_alive && self.is_sent {
            self.leased.release();
        }
    }
}

fn is_interim(status: StatusCode) -> bool {
    status.is_informational() && status != StatusCode::SWITCHING_PROTOCOLS
}

/// The body of a response received over HTTP/1. Dropping it early closes the connection.
pub struct UpstreamBody {
    /// `None` once the body is complete or has failed.
    exchange: Option<Exchange>,
    decoder: BodyDecoder,
    keep_alive: bool,
}

impl std::fmt::Debug for UpstreamBody {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("UpstreamBody")
    }
}

impl UpstreamBody {
    pub(crate) fn poll_frame(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let Some(exchange) = &mut self.exchange else {
            return Poll::Ready(None);
        };
        if let Err(error) = exchange.poll_send(cx) {
            self.exchange = None;
            let error = match error {
                UpstreamError::RequestBody(error) => error,
                _ => BodyError::UpstreamAborted,
            };
            return Poll::Ready(Some(Err(error)));
        }
        let result = std::task::ready!(poll_decode(exchange, &mut self.decoder, cx));
        let failed = result.is_err();
        if failed {
            self.exchange = None;
        } else if self.decoder.is_done() {
            self.finish();
        }
        Poll::Ready(result.transpose())
    }

    /// Keeps sending the request while the response is not being read.
    pub(crate) fn poll_progress(&mut self, cx: &mut Context<'_>) {
        if let Some(exchange) = &mut self.exchange {
            // A failed body keeps its error, so the next read reports it.
            let _ = exchange.poll_send(cx);
        }
    }

    pub(crate) fn is_end(&self) -> bool {
        self.decoder.is_done()
    }

    pub(crate) fn size_hint(&self) -> SizeHint {
        self.decoder.size_hint()
    }

    fn finish(&mut self) {
        if let Some(exchange) = self.exchange.take() {
            exchange.finish(self.keep_alive);
        }
    }
}

fn poll_decode(
    exchange: &mut Exchange,
    decoder: &mut BodyDecoder,
    cx: &mut Context<'_>,
) -> Poll<Result<Option<Frame<Bytes>>, BodyError>> {
    let idle_timeout = exchange.leased.target().options().idle_timeout;
    let connection = exchange.leased.connection();
    loop {
        match decoder
            .decode(&mut connection.incoming.bytes)
            .map_err(BodyError::Malformed)?
        {
            Decoded::Data(data) => {
                connection.deadline.disarm();
                if data.len() >= BULK_FRAME_BYTES_MIN
                    && exchange.buffers.is_none()
                    && !decoder.is_done()
                {
                    exchange.buffers = Some(Box::new(
                        exchange
                            .leased
                            .shares()
                            .charge(Resource::Memory, STREAM_BUFFER_BYTES),
                    ));
                }
                return Poll::Ready(Ok(Some(Frame::data(data))));
            }
            Decoded::Trailers(trailers) => {
                return Poll::Ready(Ok(Some(Frame::trailers(trailers))));
            }
            Decoded::End => return Poll::Ready(Ok(None)),
            Decoded::NeedMore => {}
        }
        match connection.poll_read(cx) {
            Poll::Ready(Ok(0)) if decoder.finish() => return Poll::Ready(Ok(None)),
            Poll::Ready(Ok(0) | Err(_)) => return Poll::Ready(Err(BodyError::UpstreamAborted)),
            Poll::Ready(Ok(_)) => {}
            Poll::Pending => {
                let expired = exchange.poll_idle_timeout(idle_timeout, cx);
                return expired.map(|()| {
                    Err(BodyError::UpstreamTimeout(TimeLimit::response_pause(
                        idle_timeout,
                    )))
                });
            }
        }
    }
}
