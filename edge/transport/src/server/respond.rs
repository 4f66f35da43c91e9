//! Sends one response to an HTTP/1 client.

use std::future::poll_fn;
use std::task::Poll;

use http::{StatusCode, Version, header};
use http_body::Body as _;
use tidegate_policy::Headers;

use super::accept::Worker;
use super::half_close::Awaiting;
use super::http1::{Asked, Session};
use super::{Handler, Refusal};
use crate::body::Body;
use crate::h1;
use crate::h1::{
    BodyEncoder, Framing, Outgoing, PumpError, Pumped, ResponseFraming, Small, has_no_body,
    poll_pump,
};
use crate::message::Response;
use crate::timers::http_date;

/// How an answer ended for the connection.
pub(super) enum Answered {
    /// A small response may still be queued.
    KeepAlive,
    Close,
    /// The response is not complete, or nobody is there to read it.
    Cut,
    /// The response needed the request's body, which turned out to be at fault before anything was sent.
    Refused(Refusal),
}

/// How much of a response was sent.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sent {
    Whole,
    /// The body failed.
    Part,
    /// The client has gone or takes nothing.
    Lost,
}

/// Sends `response`, streaming its body no faster than the client takes it.
pub(super) async fn respond<H: Handler>(
    session: &Session,
    worker: &Worker<H>,
    asked: &Asked,
    mut response: Box<Response>,
) -> Answered {
    let Response {
        status,
        headers,
        body,
    } = &mut *response;
    if has_no_body(&asked.method, *status) {
        tell_length(headers, body, asked);
        *body = Body::Empty;
    }
    let framing = framing(body, asked.version);
    let close = !asked.keep_alive
        || framing == Framing::UntilClose
        || worker.draining.get()
        || says_close(headers)
        || !session.connection.body_is_done()
            && !session
                .connection
                .body_is_discardable(worker.limits.discard_bytes_max);
    let hop = ResponseFraming {
        framing,
        version: asked.version,
        close,
    };
    let begin = {
        let mut out = session.out();
        // Behind a part of an interim response, nothing can be taken back.
        let begin = out.is_empty().then(|| out.taken());
        h1::response_head(*status, headers, &asked.method, hop, http_date, out.head());
        begin
    };
    // Their text shares the buffer that the body is read into, which can only be reused without them.
    *headers = Headers::default();
    let mut encoder = BodyEncoder::new(framing);
    // Only if the next thing to do is to wait for the next request, which looks after what is queued.
    let small = if !close && session.connection.body_is_done() {
        Small::Queue
    } else {
        Small::Write
    };
    let sent = send(session, worker, body, &mut encoder, small).await;
    if sent != Sent::Whole {
        if let Some(refusal) = session.connection.refusal()
            && begin == Some(session.out().taken())
        {
            session.out().clear();
            return Answered::Refused(refusal);
        }
        if sent == Sent::Part {
            // What came before the body failed is the client's to see; what is missing shows in the framing.
            let _ = session.flush(worker.limits.write_timeout).await;
        }
        session.out().clear();
        if framing == Framing::UntilClose {
            // Here an orderly close would say that the body is complete.
            session.connection.wire.io.borrow().reset_on_close();
        }
        return Answered::Cut;
    }
    if close {
        Answered::Close
    } else {
        Answered::KeepAlive
    }
}

/// Pumps the body.
async fn send<H: Handler>(
    session: &Session,
    worker: &Worker<H>,
    body: &mut Body,
    encoder: &mut BodyEncoder,
    mut small: Small,
) -> Sent {
    let timeout = worker.limits.write_timeout;
    session.deadline.disarm();
    let (connection, deadline) = (&session.connection, &session.deadline);
    let mut taken = session.out().taken();
    poll_fn(|cx| {
        let small = std::mem::take(&mut small);
        match poll_pump(body, encoder, &connection.wire, small, cx) {
            Ok(Pumped::Sent | Pumped::Queued) => Poll::Ready(Sent::Whole),
            Err(PumpError::Body(_) | PumpError::Length(_)) => Poll::Ready(Sent::Part),
            Err(PumpError::Io) => Poll::Ready(Sent::Lost),
            Ok(Pumped::AwaitsBody) => {
                deadline.disarm();
                connection
                    .poll_gone(Awaiting::ResponseBody, cx)
                    .map(|()| Sent::Lost)
            }
            Ok(Pumped::AwaitsReceiver) => {
                body.poll_progress(cx);
                let now = session.out().taken();
                if std::mem::replace(&mut taken, now) == now {
                    deadline.arm_once(timeout);
                } else {
                    deadline.arm(timeout);
                }
                deadline.poll_expired(cx).map(|()| Sent::Lost)
            }
        }
    })
    .await
}

/// Tells in the answer to HEAD how long the content would be, if only the body knows.
fn tell_length(headers: &mut Headers, body: &Body, asked: &Asked) {
    if asked.method == http::Method::HEAD
        && let Some(length) = body.size_hint().exact().filter(|length| *length > 0)
    {
        headers
            .entry(header::CONTENT_LENGTH)
            .or_insert_with(|| length.into());
    }
}

fn framing(body: &Body, version: Version) -> Framing {
    match body.size_hint().exact() {
        Some(0) => Framing::Empty,
        Some(length) => Framing::Length(length),
        None if version == Version::HTTP_11 => Framing::Chunked,
        None => Framing::UntilClose,
    }
}

fn says_close(headers: &Headers) -> bool {
    headers
        .find(&header::CONNECTION)
        .is_some_and(|value| h1::list(value).any(|option| option.eq_ignore_ascii_case(b"close")))
}

/// Queues the answer to a message that was refused before a handler saw it.
pub(super) fn respond_refusal(refusal: Refusal, with_body: bool, out: &mut Outgoing) {
    let status = refusal.status();
    let text = if status == StatusCode::BAD_REQUEST {
        format!("Bad request: {refusal}")
    } else {
        refusal.to_string()
    };
    let content_type = http::HeaderValue::from_static("text/plain");
    let mut headers = Headers::default();
    headers.set(header::CONTENT_TYPE, content_type);
    let hop = ResponseFraming {
        framing: Framing::Length(text.len() as u64),
        version: Version::HTTP_11,
        close: true,
    };
    let method = http::Method::GET;
    h1::response_head(status, &headers, &method, hop, http_date, out.head());
    if with_body {
        out.head().extend_from_slice(text.as_bytes());
    }
}
