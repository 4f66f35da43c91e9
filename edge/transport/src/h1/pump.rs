//! Moves a body into a socket: the same loop for requests to upstreams and responses to clients.

use std::{
    pin::Pin,
    task::{Context, Poll},
};

use http_body::Body as _;

use super::{BodyEncoder, Http1Stream, WriteBuffer, framing::LengthMismatch, stream::has_batches};
use crate::body::{Body, BodyError};

/// Why a body could not be sent whole.
#[derive(Debug)]
pub(crate) enum PumpError {
    /// The body itself failed.
    Body(BodyError),
    /// The body is not as long as was announced.
    Length(LengthMismatch),
    /// Writing failed; the cause does not matter, since the connection is unusable.
    Io,
}

/// Where the pump has stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PumpStatus {
    /// The message is written.
    Sent,
    /// The message is complete and queued for the caller to write; see [`SmallMessage::Queue`].
    Queued,
    /// All data so far is written, and the body has no more yet.
    AwaitsBody,
    /// The socket is not writable.
    AwaitsReceiver,
}

/// How to send a small message that is complete immediately.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum SmallMessage {
    /// It is written like any other.
    #[default]
    Write,
    /// It stays queued for a batch ([`Http1Stream::write_with_batch`]), if this thread batches writes.
    Queue,
}

/// Pumps until the body is sent or something blocks; wakes the task when that changes.
///
/// What is ready is gathered before a write, so a head and a small body leave in one write.
pub(crate) fn poll_pump(
    body: &mut Body,
    encoder: &mut BodyEncoder,
    wire: &Http1Stream,
    small: SmallMessage,
    cx: &mut Context<'_>,
) -> Result<PumpStatus, PumpError> {
    loop {
        let mut out = wire.out.borrow_mut();
        let gathered = poll_gather(body, encoder, &mut out, cx)?;
        if small == SmallMessage::Queue
            && encoder.is_finished()
            && out.has_capacity()
            && has_batches()
        {
            return Ok(PumpStatus::Queued);
        }
        drop(out);
        let written = wire.poll_write(cx);
        if matches!(written, Poll::Ready(Ok(()))) {
            body.confirm_written();
        }
        match written {
            Poll::Ready(Ok(())) if encoder.is_finished() => return Ok(PumpStatus::Sent),
            Poll::Ready(Ok(())) if gathered.is_pending() => return Ok(PumpStatus::AwaitsBody),
            Poll::Ready(Ok(())) => {}
            Poll::Ready(Err(_)) => return Err(PumpError::Io),
            Poll::Pending => return Ok(PumpStatus::AwaitsReceiver),
        }
    }
}

/// Queues the body up to its end, or as far as there is room.
fn poll_gather(
    body: &mut Body,
    encoder: &mut BodyEncoder,
    out: &mut WriteBuffer,
    cx: &mut Context<'_>,
) -> Poll<Result<(), PumpError>> {
    while !encoder.is_finished() && out.has_capacity() {
        let frame = if body.is_end_stream() {
            None
        } else {
            std::task::ready!(Pin::new(&mut *body).poll_frame(cx))
        };
        match frame.transpose().map_err(PumpError::Body)? {
            Some(frame) => encoder.push(frame, out),
            None => encoder.finish(out),
        }
        .map_err(PumpError::Length)?;
    }
    Poll::Ready(Ok(()))
}
