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

use super::pool::{Leased, Pool};
use super::{TimeoutPhase, UpstreamError, UpstreamReply};
use crate::body::{Body, BodyError};
use crate::expectation::Expectation;
use crate::h1::{
    BodyDecoder, BodyEncoder, Decoded, Framing, HeadError, HeadLimits, HeadScan, Messages,
    PumpError, Pumped, RequestFraming, ResponseHead, ResponseLines, Small, poll_pump, request_head,
};
use crate::message::{RequestParts, Response};

/// Limits of a response head; the same numbers that clients are held to.
const RESPONSE_LIMITS: HeadLimits = HeadLimits {
    head_bytes_max: 64 * 1024,
    fields_max: 128,
    target_bytes_max: 0,
};

/// Most interim responses before the final one.
const INTERIM_MAX: usize = 16;

/// An exchange that ended without a response.
struct Failure {
    error: UpstreamError,
    /// No byte of a response had come: the upstream may not have seen the request.
    is_unanswered: bool,
    /// No byte of the request had been taken by the socket: the upstream has certainly not seen it.
    is_unsent: bool,
    /// The unread body of a request whose `Expect` the upstream rejected.
    unread_body: Option<Box<Body>>,
}

/// Sends a request, on a kept connection if there is one.
///
/// A kept connection may have been closed by the upstream while the request was on its way. Then the request is sent
/// once more on a fresh one, if it can be and if that cannot do it twice (RFC 9110 §9.2.2, RFC 9112 §9.3.1). An
/// upstream that does not support `Expect` gets the request again without it (RFC 9110 §10.1.1).
pub(super) async fn send(
    pool: &Rc<Pool>,
    leased: Option<Leased>,
    parts: &RequestParts,
    body: Body,
) -> Result<UpstreamReply, UpstreamError> {
    let leased = match leased.or_else(|| pool.lease_idle()) {
        Some(leased) => leased,
        None => pool.lease(true).await?,
    };
    let is_reused = leased.is_reused;
    let copy = if is_reused { body.replay() } else { None };
    let failure = match exchange(leased, parts, body).await {
        Ok(reply) => return Ok(reply),
        Err(failure) => failure,
    };
    let is_connection_loss = matches!(failure.error, UpstreamError::Io(_) | UpstreamError::Closed);
    let is_repeatable = parts.method.is_idempotent() || failure.is_unsent;
    let copy = copy.filter(|_| is_connection_loss && failure.is_unanswered && is_repeatable);
    match copy.or(failure.unread_body.map(|body| *body)) {
        Some(body) => {
            // Boxed: it is rare, and every exchange would have its room twice.
            let again = Box::pin(async {
                let leased = pool.lease(false).await?;
                let sent = exchange(leased, parts, body).await;
                sent.map_err(|failure| failure.error)
            });
            again.await
        }
        None => Err(failure.error),
    }
}

async fn exchange(
    mut leased: Leased,
    parts: &RequestParts,
    body: Body,
) -> Result<UpstreamReply, Failure> {
    let framing = match body.size_hint().exact() {
        Some(0) => Framing::Empty,
        Some(length) => Framing::Length(length),
        None => Framing::Chunked,
    };
    let upgrade = framing == Framing::Empty && parts.headers.find(&header::UPGRADE).is_some();
    let (connection, target) = leased.connection_to();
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
    let taken = connection.taken();
    let mut exchange = Exchange {
        sending: Some(Sending {
            body,
            encoder: BodyEncoder::new(framing),
            small: Small::Queue,
        }),
        is_sent: false,
        awaits_client: false,
        taken,
        scan: HeadScan::default(),
        leased,
    };
    let mut waiting = Waiting {
        request: parts,
        answered: false,
        interim: 0,
    };
    let head = poll_fn(|cx| exchange.poll_head(&mut waiting, cx)).await;
    match head {
        Ok(head)
            if head.status == StatusCode::EXPECTATION_FAILED
                && expectation.is_some_and(Expectation::settle) =>
        {
            Err(Failure {
                error: UpstreamError::Closed,
                is_unanswered: false,
                is_unsent: false,
                unread_body: exchange.sending.map(|sending| Box::new(sending.body)),
            })
        }
        Ok(head) => Ok(exchange.into_reply(head, upgrade)),
        Err(error) => Err(Failure {
            error,
            is_unanswered: !waiting.answered,
            is_unsent: exchange.leased.connection().taken() == taken,
            unread_body: None,
        }),
    }
}

/// What is being waited for.
struct Waiting<'a> {
    request: &'a RequestParts,
    answered: bool,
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
    /// Bytes that the upstream had taken when its silence began, with those that were left to a batch.
    taken: u64,
    scan: HeadScan,
    leased: Leased,
}

struct Sending {
    body: Body,
    encoder: BodyEncoder,
    /// For the first attempt to send.
    small: Small,
}

impl Exchange {
    /// Sends what can be sent. A failing socket ends the sending only: an upstream may answer before it closes.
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
            Ok(Pumped::Queued) => {
                // The silence begins now: nobody looks when the batch has left.
                let out = wire.out.borrow();
                self.taken = out.taken() + out.queued() as u64;
                drop(out);
                wire.write_with_batch(Messages::Requests, cx);
                Ok(())
            }
            Ok(Pumped::AwaitsBody) => {
                self.awaits_client = true;
                Ok(())
            }
            Ok(Pumped::AwaitsReceiver) => Ok(()),
            Ok(Pumped::Sent) => {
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
        waiting: &mut Waiting<'_>,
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
                    return Poll::Ready(Ok(head));
                }
                let interim = &waiting.request.interim;
                if head.status != StatusCode::CONTINUE {
                    interim.push(head.status, &head.headers);
                } else if interim
                    .expectation
                    .as_deref()
                    .is_some_and(Expectation::settle)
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
                Poll::Ready(Ok(_)) => waiting.answered = true,
                Poll::Ready(Err(error)) => return Poll::Ready(Err(UpstreamError::Io(error))),
                Poll::Pending => {
                    let read_timeout = self.leased.target().options().read_timeout;
                    let silent = self.poll_silent(read_timeout, cx);
                    return silent.map(|()| Err(UpstreamError::Timeout(TimeoutPhase::Read)));
                }
            }
        }
    }

    /// Becomes ready when the upstream has been silent for `timeout`. One that waits for the client itself, or takes what
    /// is sent, is not silent.
    fn poll_silent(&mut self, timeout: Duration, cx: &mut Context<'_>) -> Poll<()> {
        let connection = self.leased.connection();
        if self.awaits_client {
            connection.deadline.disarm();
            return Poll::Pending;
        }
        if connection.taken() <= self.taken {
            connection.deadline.arm_once(timeout);
        } else {
            self.taken = connection.taken();
            connection.deadline.arm(timeout);
        }
        connection.deadline.poll_expired(cx)
    }

    fn into_reply(mut self, mut head: ResponseHead, asked_upgrade: bool) -> UpstreamReply {
        let connection = self.leased.connection();
        connection.deadline.disarm();
        if let Some(seconds) = head.keep_alive_seconds {
            connection.limit_idle_time(seconds);
        }
        let (body, upgrade) = match head.status {
            StatusCode::SWITCHING_PROTOCOLS if asked_upgrade && self.is_sent => {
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

    /// Makes the response's body; what has arrived whole is taken whole, and the connection is free at once.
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

    /// Ends the exchange: the connection is kept if both messages are complete.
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
    /// Gone once the body is complete or failed.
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

    /// Goes on sending the request while nobody reads the response.
    pub(crate) fn poll_progress(&mut self, cx: &mut Context<'_>) {
        if let Some(exchange) = &mut self.exchange {
            // A failure is kept by the body that failed, and met again by the next read.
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
                return Poll::Ready(Ok(Some(Frame::data(data))));
            }
            Decoded::Trailers(trailers) => {
                return Poll::Ready(Ok(Some(Frame::trailers(trailers))));
            }
            Decoded::End => return Poll::Ready(Ok(None)),
            Decoded::More => {}
        }
        match connection.poll_read(cx) {
            Poll::Ready(Ok(0)) if decoder.finish() => return Poll::Ready(Ok(None)),
            Poll::Ready(Ok(0) | Err(_)) => return Poll::Ready(Err(BodyError::UpstreamAborted)),
            Poll::Ready(Ok(_)) => {}
            Poll::Pending => {
                let silent = exchange.poll_silent(idle_timeout, cx);
                return silent.map(|()| Err(BodyError::Timeout));
            }
        }
    }
}
