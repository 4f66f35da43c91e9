//! `sse`: streams messages as server-sent events.

use std::{
    cell::RefCell,
    pin::Pin,
    rc::Rc,
    task::{Context, Poll},
    time::Duration,
};

use bytes::Bytes;
use futures::{
    FutureExt as _, StreamExt as _,
    future::{LocalBoxFuture, Shared},
};
use http::{
    HeaderName, HeaderValue, StatusCode,
    header::{CACHE_CONTROL, CONTENT_TYPE},
};
use http_body::Frame;
use tidegate_edge_transport::{
    body::{Body, BodyError},
    timers::Deadline,
};
use tidegate_expression::Text;
use tidegate_model::api::{Qos, SseOptions};
use tidegate_policy::{Exchange, Failure, budget::UNCOUNTED_BYTES_MAX};
use tokio_util::task::AbortOnDropHandle;

use super::sse_event::{GO_AWAY, HEARTBEAT, write_failure, write_id, write_message};
use crate::{
    CloseReason, MessageRequest, MessageResponse, MessageWorker, StreamFailure,
    endpoint::SubscriberKind,
    failures::unauthorized,
    pipeline::{Event, Events, Receipt, SubscribeOptions, subscribe},
};

static LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
/// Events that are ready are written together, up to this size.
const CHUNK_BYTES: usize = 32 * 1024;
/// Time for a client to take the last events of a stream that must end.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// Each client gets its own delay, so that they do not all reconnect at once after an edge restarts.
const RETRY_MS: std::ops::Range<u32> = 1000..5000;

pub(super) async fn serve(
    worker: &Rc<MessageWorker>,
    request: MessageRequest,
    options: SseOptions,
    qos: Qos,
    exchange: &mut Exchange,
) -> Result<MessageResponse, Box<Failure>> {
    let cursor = exchange
        .request
        .headers
        .find(&LAST_EVENT_ID)
        .filter(|id| qos.is_strict() && !id.is_empty());
    let cursor = cursor.map(|id| String::from_utf8_lossy(id).into_owned());
    let events = subscribe(
        worker,
        &request,
        SubscribeOptions::new(qos, cursor.as_deref(), SubscriberKind::Stream),
        exchange,
    )
    .await?;

    let out = start(exchange);
    let unwritten = Rc::<RefCell<Vec<Receipt>>>::default();
    let (events, closing) = (
        Rc::new(RefCell::new(Some(events))),
        request.closing.shared(),
    );
    let unsubscribing =
        unsubscribe_after(closing.clone(), Rc::clone(&events), Rc::clone(&unwritten));
    let stream = EventStream {
        options,
        events,
        closing,
        _unsubscribing: AbortOnDropHandle::new(tokio::task::spawn_local(unsubscribing)),
        is_finished: false,
        failure: request.failure,
        heartbeat: Deadline::new(),
        unwritten: Rc::clone(&unwritten),
        position: None,
        out,
    };
    let acknowledge = move || unwritten.take().into_iter().for_each(Receipt::delivered);
    Ok(MessageResponse::Stream(
        Body::stream(stream).confirmed(acknowledge),
    ))
}

/// Ends the subscription of a client that does not read, because its body is not polled and so does not see `closing`.
async fn unsubscribe_after(
    closing: impl Future,
    events: Rc<RefCell<Option<Events>>>,
    unwritten: Rc<RefCell<Vec<Receipt>>>,
) {
    closing.await;
    events.take();
    Box::pin(tokio::time::sleep(CLOSE_TIMEOUT)).await;
    unwritten.take();
}

/// Turns a failure to subscribe into a stream with only an error event. A browser gives up for good after any other status,
/// and connects again after this.
pub fn reconnect_later(
    exchange: &mut Exchange,
    failure: &Failure,
    outcome: &StreamFailure,
) -> MessageResponse {
    let mut out = start(exchange);
    write_failure(&mut out, failure);
    outcome.set_subscribing(failure);
    // Confirmed, so that the exchange is followed to its end, where its outcome is read.
    MessageResponse::Stream(Body::full(out).confirmed(|| ()))
}

/// Sets the head of the response, and returns the start of its body.
fn start(exchange: &mut Exchange) -> String {
    exchange.response.status = StatusCode::OK;
    let headers = &mut exchange.response.headers;
    headers.set(
        CONTENT_TYPE,
        HeaderValue::from_static("text/event-stream; charset=utf-8"),
    );
    headers.set(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    headers.set(
        HeaderName::from_static("x-accel-buffering"),
        HeaderValue::from_static("no"),
    );

    format!("retry: {}\n\n", rand::random_range(RETRY_MS))
}

/// The response body. It is polled only while the socket takes more, which is the back-pressure on the broker.
struct EventStream {
    options: SseOptions,
    /// `None` once it has unsubscribed.
    events: Rc<RefCell<Option<Events>>>,
    closing: Shared<LocalBoxFuture<'static, CloseReason>>,
    _unsubscribing: AbortOnDropHandle<()>,
    /// Whether the last event is gathered.
    is_finished: bool,
    failure: StreamFailure,
    heartbeat: Deadline,
    /// The receipts of the messages that were yielded but not written yet.
    unwritten: Rc<RefCell<Vec<Receipt>>>,
    /// Where the client would resume, if that is beyond its last message. It is sent with the next heartbeat.
    position: Option<Text>,
    /// The next chunk.
    out: String,
}

impl EventStream {
    /// Adds the events that are ready to the next chunk; returns whether that chunk is the last.
    fn gather(&mut self, cx: &mut Context<'_>) -> bool {
        if let Poll::Ready(reason) = self.closing.poll_unpin(cx) {
            self.position
                .iter()
                .for_each(|id| write_id(&mut self.out, id));
            match reason {
                CloseReason::Reconnect => self.out.push_str(GO_AWAY),
                CloseReason::Unauthorized => write_failure(&mut self.out, &unauthorized()),
            }
            return true;
        }
        let mut events = self.events.borrow_mut();
        let Some(events) = &mut *events else {
            return true;
        };
        while self.out.len() < CHUNK_BYTES {
            let failure = match events.poll_next_unpin(cx) {
                Poll::Pending => break,
                Poll::Ready(None) => return true,
                Poll::Ready(Some(Ok(Event::Rebalance))) => continue,
                Poll::Ready(Some(Ok(Event::Position(position)))) => {
                    self.position = position.or(self.position.take());
                    continue;
                }
                Poll::Ready(Some(Ok(Event::Message(message, mut receipt)))) => {
                    self.position = None;
                    let before = self.out.len();
                    write_message(&mut self.out, &message, self.options);
                    let bytes = self.out.len() - before;
                    if bytes > UNCOUNTED_BYTES_MAX {
                        receipt.charge_copy(bytes);
                    }
                    self.unwritten.borrow_mut().push(receipt);
                    continue;
                }
                Poll::Ready(Some(Ok(Event::Failed(mut failed)))) => {
                    self.position = failed.next_position.take().or(self.position.take());
                    failed.into_failure()
                }
                Poll::Ready(Some(Err(failure))) => failure,
            };
            tracing::warn!(
                key = failure.key.as_deref(),
                cause = failure.cause,
                "an event stream failed"
            );
            self.position
                .iter()
                .for_each(|id| write_id(&mut self.out, id));
            write_failure(&mut self.out, &failure);
            self.failure.set_subscribing(&failure);
            return true;
        }
        false
    }
}

impl http_body::Body for EventStream {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        if !self.is_finished && self.gather(cx) {
            self.is_finished = true;
            self.events.take();
        }
        if self.out.is_empty() {
            if self.is_finished {
                return Poll::Ready(None);
            }
            std::task::ready!(self.heartbeat.poll_expired(cx));
            if let Some(id) = self.position.take() {
                write_id(&mut self.out, &id);
            }
            self.out.push_str(HEARTBEAT);
        }
        self.heartbeat
            .arm(Duration::from_millis(self.options.heartbeat_ms.into()));
        Poll::Ready(Some(Ok(Frame::data(std::mem::take(&mut self.out).into()))))
    }
}
