//! `websocket`: publishes the client's frames, and sends messages as binary frames.

use std::{cell::Cell, future::pending, pin::pin, rc::Rc, time::Duration};

use bytes::{Bytes, BytesMut};
use futures::{
    FutureExt as _, SinkExt as _, StreamExt as _,
    future::{FusedFuture as _, LocalBoxFuture, join},
    stream::{self, SplitSink},
};
use http::{
    HeaderValue, StatusCode,
    header::{SEC_WEBSOCKET_ACCEPT, SEC_WEBSOCKET_KEY, SEC_WEBSOCKET_VERSION, UPGRADE},
};
use tidegate_edge_core::error_keys;
use tidegate_edge_transport::{
    server::websocket_accept,
    upstream::{ClientStream, UpgradedIo},
};
use tidegate_model::api::Qos;
use tidegate_policy::{Exchange, Failure};
use tokio::{
    io::AsyncWriteExt as _,
    time::{Instant, interval_at, timeout},
};
use tokio_tungstenite::tungstenite::{
    Message as WireMessage,
    protocol::{CloseFrame, Role, WebSocketConfig, frame::coding::CloseCode},
};

use super::{
    websocket_frames::{CLOSE_TIMEOUT, Publishing, Receiver, Socket, close, close_for},
    websocket_memory::{Buffers, CountedStream},
};
use crate::{
    CloseReason, MessageRequest, MessageResponse, MessageWorker, StreamFailure,
    endpoint::{Operation, SubscriberKind},
    error_response::failure,
    failures::unauthorized,
    pipeline::{Event, Events, Publisher, Receipt, SubscribeOptions, subscribe},
};

const PING_INTERVAL: Duration = Duration::from_secs(30);
/// A client that sends nothing after this many pings is disconnected.
const PINGS_MISSED_MAX: u8 = 2;
/// Time for a client to take a frame, as for a response body.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);

/// Small, because every idle client has one.
const READ_BUFFER_BYTES: usize = 4096;

struct Connection {
    worker: Rc<MessageWorker>,
    buffers: Rc<Buffers>,
    publishing: Option<Publishing>,
    events: Events,
    closing: LocalBoxFuture<'static, CloseReason>,
    revoked: LocalBoxFuture<'static, CloseReason>,
    failure: StreamFailure,
}

/// `enabled` tells, by operation, what the entrypoint allows.
pub(super) async fn serve(
    worker: &Rc<MessageWorker>,
    request: MessageRequest,
    enabled: [bool; 2],
    qos: Qos,
    takes_tombstones: bool,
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
                SubscribeOptions::new(qos, None, SubscriberKind::Stream),
                exchange,
            )
            .await?
        }
        (true, false) => stream::pending().boxed_local(),
        (false, false) => {
            return Err(failure(
                StatusCode::SERVICE_UNAVAILABLE,
                error_keys::NO_ENDPOINT_FOUND,
                "No endpoint is enabled to publish or subscribe",
            ));
        }
    };
    let publishing = publishes.then(|| Publishing {
        publisher: Publisher::new(worker, &request, exchange),
        exchange: exchange.clone(),
        takes_tombstones,
    });
    let connection = Connection {
        worker: Rc::clone(worker),
        buffers: Buffers::new(worker.services(&request.api)),
        publishing,
        events,
        closing: request.closing,
        revoked: request.revoked.unwrap_or_else(|| Box::pin(pending())),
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
            error_keys::WEBSOCKET_HANDSHAKE_INVALID,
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
            error_keys::WEBSOCKET_HANDSHAKE_INVALID,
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
        let client = CountedStream::new(client, &self.buffers);
        let (mut sink, mut frames) =
            Socket::from_partially_read(client, read.to_vec(), Role::Server, Some(config))
                .await
                .split();
        drop(read);
        let (receiver, unwritten) = (Receiver::new(&self.worker, &self.failure), Cell::new(None));
        {
            let mut receiving = pin!(
                receiver
                    .run(&mut frames, &mut self.publishing, &self.buffers)
                    .fuse()
            );
            let frame = tokio::select! {
                () = &mut receiving => None,
                frame = receiver.rejection() => Some(frame),
                frame = send(&mut sink, self.events, &receiver.missed_pings, &unwritten, &self.failure, &self.buffers) => frame,
                reason = self.closing => Some(match reason {
                    CloseReason::Reconnect => close(CloseCode::Again, "reconnect"),
                    CloseReason::Unauthorized => {
                        receiver.stop_publishing();
                        close_for(&unauthorized())
                    }
                }),
            };
            let frame = receiver.take_rejection().or(frame);
            let closing = async {
                if frame.is_some() {
                    sink.send(WireMessage::Close(frame)).await?;
                }
                sink.flush()
                    .await
                    .map(|()| unwritten.take().into_iter().for_each(Receipt::delivered))
            };
            // The client cannot know which of its frames have arrived, so those that it has sent are still read.
            let rest = async {
                if !receiving.is_terminated() {
                    Box::pin(receiver.finish(receiving, self.revoked)).await;
                }
            };
            // The connection ends either way.
            let _ = join(timeout(CLOSE_TIMEOUT, closing), rest).await;
        }
        // Responds to the client's close frame, if that has come last.
        let _ = timeout(CLOSE_TIMEOUT, sink.flush()).await;
        if let Ok(socket) = sink.reunite(frames) {
            let _ = timeout(CLOSE_TIMEOUT, Box::pin(linger(socket.into_inner().client))).await;
        }
    }
}

/// Reads to the end, because closing with unread bytes would reset the connection and lose the close frame.
async fn linger(mut client: Box<dyn ClientStream>) -> std::io::Result<u64> {
    client.shutdown().await?;
    tokio::io::copy(&mut client, &mut tokio::io::sink()).await
}

/// Sends messages and pings. Returns the close frame to send, if any. If it is cancelled, the sink has the message of `unwritten`.
async fn send(
    sink: &mut SplitSink<Socket, WireMessage>,
    mut events: Events,
    missed_pings: &Cell<u8>,
    unwritten: &Cell<Option<Receipt>>,
    ended_by: &StreamFailure,
    buffers: &Buffers,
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
                Some(Ok(Event::Failed(failed))) => {
                    let failure = failed.into_failure();
                    ended_by.set_subscribing(&failure);
                    return Some(close_for(&failure));
                }
                Some(Ok(Event::Position(_) | Event::Rebalance)) => continue,
                // Only a tombstone is a text frame.
                Some(Ok(Event::Message(mut message, receipt))) => {
                    (message.content.take().map_or_else(|| WireMessage::text(""), WireMessage::Binary), Some(receipt))
                }
            },
        };
        let memory = match receipt {
            Some(_) => buffers.charge_write(frame.len()),
            None => buffers.check_needed(),
        };
        unwritten.set(receipt);
        timeout(WRITE_TIMEOUT, sink.send(frame)).await.ok()?.ok()?;
        unwritten.take().into_iter().for_each(Receipt::delivered);
        if let Err(failure) = memory.map_err(Failure::from) {
            ended_by.set_subscribing(&failure);
            return Some(close_for(&failure));
        }
    }
}
