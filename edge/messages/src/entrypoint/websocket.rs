//! `websocket`: publishes the client's frames, and sends messages as binary frames.

use std::{cell::Cell, pin::pin, rc::Rc, time::Duration};

use bytes::{Bytes, BytesMut};
use futures::{
    FutureExt as _, SinkExt as _, StreamExt as _,
    future::{FusedFuture as _, LocalBoxFuture},
    stream::{self, SplitSink, SplitStream},
};
use http::{
    HeaderValue, StatusCode,
    header::{SEC_WEBSOCKET_ACCEPT, SEC_WEBSOCKET_KEY, SEC_WEBSOCKET_VERSION, UPGRADE},
};
use tidegate_edge_transport::{
    server::websocket_accept,
    upstream::{ClientStream, UpgradedIo},
};
use tidegate_model::api::Qos;
use tidegate_policy::{Exchange, Failure, Message};
use tokio::{
    io::AsyncWriteExt as _,
    time::{Instant, interval_at, timeout},
};
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{
        Error, Message as WireMessage,
        protocol::{CloseFrame, Role, WebSocketConfig, frame::coding::CloseCode},
    },
};

use crate::{
    CloseReason, MessageRequest, MessageResponse, MessageWorker, StreamFailure,
    endpoint::{Event, Operation},
    failures::{failure, unauthorized},
    pipeline::{Events, Publisher, SubscribeOptions, subscribe},
};

const PING_INTERVAL: Duration = Duration::from_secs(30);
/// A client that sends nothing after this many pings is disconnected.
const PINGS_MISSED_MAX: u8 = 2;
/// Time for a client to take a frame, as for a response body.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);
/// Time for the closing handshake, in which the client's last frames are still published.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// Small, because every idle client has one.
const READ_BUFFER_BYTES: usize = 4096;
/// The longest reason that a close frame can have.
const REASON_BYTES_MAX: usize = 123;

type Socket = WebSocketStream<Box<dyn ClientStream>>;

struct Connection {
    worker: Rc<MessageWorker>,
    /// `None` if the client's frames are ignored.
    publisher: Option<(Publisher, Exchange)>,
    events: Events,
    closing: LocalBoxFuture<'static, CloseReason>,
    failure: StreamFailure,
}

/// `enabled` tells, by operation, what the entrypoint allows.
pub(super) async fn serve(
    worker: &Rc<MessageWorker>,
    request: MessageRequest,
    enabled: [bool; 2],
    qos: Qos,
    exchange: &mut Exchange,
) -> Result<MessageResponse, Box<Failure>> {
    let accept = handshake(exchange)?;
    let [publishes, subscribes] = Operation::ALL
        .map(|operation| enabled[operation as usize] && request.api.endpoints.supports(operation));
    let events = match (publishes, subscribes) {
        (_, true) => {
            subscribe(
                worker,
                &request,
                SubscribeOptions {
                    qos,
                    cursor: None,
                    is_polling: false,
                    push: None,
                },
                exchange,
            )
            .await?
        }
        (true, false) => stream::pending().boxed_local(),
        (false, false) => {
            return Err(failure(
                StatusCode::SERVICE_UNAVAILABLE,
                "NO_ENDPOINT_FOUND",
                "No endpoint is enabled to publish or subscribe",
            ));
        }
    };
    let publisher =
        publishes.then(|| (Publisher::new(worker, &request, exchange), exchange.clone()));
    let connection = Connection {
        worker: Rc::clone(worker),
        publisher,
        events,
        closing: request.closing,
        failure: request.failure,
    };

    exchange.response.status = StatusCode::SWITCHING_PROTOCOLS;
    exchange
        .response
        .headers
        .set(UPGRADE, HeaderValue::from_static("websocket"));
    exchange.response.headers.set(SEC_WEBSOCKET_ACCEPT, accept);
    Ok(MessageResponse::Upgrade(UpgradedIo::local(
        |client, read| connection.run(client, read),
    )))
}

/// Checks the handshake (RFC 6455 §4.2.1), and returns the value of `Sec-WebSocket-Accept`.
fn handshake(exchange: &Exchange) -> Result<HeaderValue, Box<Failure>> {
    let headers = &exchange.request.headers;
    if headers.find_text(&SEC_WEBSOCKET_VERSION) != Some("13") {
        let failure = failure(
            StatusCode::UPGRADE_REQUIRED,
            "WEBSOCKET_HANDSHAKE_INVALID",
            "Sec-WebSocket-Version must be 13",
        );
        return Err(Box::new(
            failure.with_header(SEC_WEBSOCKET_VERSION, 13.into()),
        ));
    }
    let accept = headers
        .find_text(&SEC_WEBSOCKET_KEY)
        .and_then(|key| websocket_accept(key).parse().ok());
    accept.ok_or_else(|| {
        failure(
            StatusCode::BAD_REQUEST,
            "WEBSOCKET_HANDSHAKE_INVALID",
            "Sec-WebSocket-Key is missing",
        )
    })
}

impl Connection {
    async fn run(mut self, client: Box<dyn ClientStream>, read: BytesMut) {
        let bytes_max = Some(self.worker.parts.message_bytes_max);
        let config = WebSocketConfig::default()
            .read_buffer_size(READ_BUFFER_BYTES)
            .max_message_size(bytes_max)
            .max_frame_size(bytes_max);
        let (mut sink, mut frames) =
            Socket::from_partially_read(client, read.to_vec(), Role::Server, Some(config))
                .await
                .split();
        drop(read);
        let missed_pings = Cell::new(0);
        {
            let mut receiving = pin!(
                receive(
                    &mut frames,
                    &mut self.publisher,
                    &self.worker,
                    &missed_pings,
                    &self.failure
                )
                .fuse()
            );
            let frame = tokio::select! {
                frame = &mut receiving => frame,
                frame = send(&mut sink, self.events, &missed_pings, &self.failure) => frame,
                reason = self.closing => Some(match reason {
                    CloseReason::Reconnect => close(CloseCode::Again, "reconnect"),
                    CloseReason::Unauthorized => close_for(&unauthorized()),
                }),
            };
            // A client that is to reconnect, or has had all messages, cannot know which of its frames have arrived.
            let takes_rest = frame
                .as_ref()
                .is_some_and(|frame| matches!(frame.code, CloseCode::Again | CloseCode::Normal));
            let closing = async {
                if frame.is_some() {
                    sink.send(WireMessage::Close(frame)).await?;
                }
                if takes_rest && !receiving.is_terminated() {
                    receiving.await;
                }
                sink.flush().await
            };
            // The connection ends either way.
            let _ = timeout(CLOSE_TIMEOUT, closing).await;
        }
        if let Ok(socket) = sink.reunite(frames) {
            let _ = timeout(CLOSE_TIMEOUT, Box::pin(linger(socket.into_inner()))).await;
        }
    }
}

/// Reads to the end, because closing with unread bytes would reset the connection and lose the close frame.
async fn linger(mut client: Box<dyn ClientStream>) -> std::io::Result<u64> {
    client.shutdown().await?;
    tokio::io::copy(&mut client, &mut tokio::io::sink()).await
}

/// Publishes frames one at a time, which keeps their order and slows the client down to the broker. Returns the close
/// frame to send, if any.
async fn receive(
    frames: &mut SplitStream<Socket>,
    publisher: &mut Option<(Publisher, Exchange)>,
    worker: &MessageWorker,
    missed_pings: &Cell<u8>,
    ended_by: &StreamFailure,
) -> Option<CloseFrame> {
    loop {
        let frame = frames.next().await?;
        missed_pings.set(0);
        let content = match frame {
            Ok(WireMessage::Text(text)) => Bytes::from(text),
            Ok(WireMessage::Binary(bytes)) => bytes,
            Ok(WireMessage::Close(_))
            | Err(Error::Io(_) | Error::ConnectionClosed | Error::AlreadyClosed) => return None,
            Ok(_) => continue,
            Err(Error::Capacity(_)) => {
                return Some(close(CloseCode::Size, "The message is too large"));
            }
            Err(Error::Utf8(_)) => {
                return Some(close(CloseCode::Invalid, "A text frame is not UTF-8"));
            }
            Err(_) => return Some(close(CloseCode::Protocol, "")),
        };
        if let Some((publisher, exchange)) = publisher {
            let message = Message::new(Some(content), &*worker.parts.services.ambient);
            if let Err(failure) = Box::pin(publisher.publish(message, exchange)).await {
                ended_by.set_publishing(&failure);
                return Some(close_for(&failure));
            }
        }
    }
}

/// Sends messages and pings. Returns the close frame to send, if any.
async fn send(
    sink: &mut SplitSink<Socket, WireMessage>,
    mut events: Events,
    missed_pings: &Cell<u8>,
    ended_by: &StreamFailure,
) -> Option<CloseFrame> {
    let mut pings = interval_at(Instant::now() + PING_INTERVAL, PING_INTERVAL);
    loop {
        let (frame, receipt) = tokio::select! {
            _ = pings.tick() => match missed_pings.replace(missed_pings.get() + 1) {
                PINGS_MISSED_MAX.. => return None,
                _ => (WireMessage::Ping(Bytes::new()), None),
            },
            event = events.next() => match event {
                None => return Some(close(CloseCode::Normal, "")),
                Some(Err(failure)) => { ended_by.set_subscribing(&failure); return Some(close_for(&failure)); }
                Some(Ok(Event::Position(_))) => continue,
                Some(Ok(Event::Message(mut delivery))) => (WireMessage::Binary(delivery.message.content.take().unwrap_or_default()), Some(delivery.receipt)),
            },
        };
        timeout(WRITE_TIMEOUT, sink.send(frame)).await.ok()?.ok()?;
        if let Some(receipt) = receipt {
            receipt.acknowledge();
        }
    }
}

fn close(code: CloseCode, reason: &str) -> CloseFrame {
    CloseFrame {
        code,
        reason: reason[..reason.floor_char_boundary(REASON_BYTES_MAX)].into(),
    }
}

fn close_for(failure: &Failure) -> CloseFrame {
    let code = match failure.status {
        StatusCode::PAYLOAD_TOO_LARGE => CloseCode::Size,
        StatusCode::UNAUTHORIZED => CloseCode::Policy,
        _ => CloseCode::Error,
    };
    if failure.status.is_server_error() {
        tracing::warn!(
            key = failure.key.as_deref(),
            cause = failure.cause,
            "a WebSocket failed"
        );
    }
    close(
        code,
        failure
            .key
            .as_deref()
            .or(failure.message.as_deref())
            .unwrap_or_default(),
    )
}
