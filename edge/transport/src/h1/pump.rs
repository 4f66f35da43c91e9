//! Moves a body into a socket: the same loop for requests to upstreams and responses to clients.

use std::pin::Pin;
use std::task::{Context, Poll};

use http_body::Body as _;

use super::framing::LengthMismatch;
use super::wire::has_batches;
use super::{BodyEncoder, Outgoing, Wire};
use crate::body::{Body, BodyError};

/// Why a body could not be sent whole.
#[derive(Debug)]
pub(crate) enum PumpError {
    /// The body itself failed.
    Body(BodyError),
    /// The body is not as long as was announced.
    Length(LengthMismatch),
    /// The receiver failed; why makes no difference, the connection is over.
    Io,
}

/// Where the pump has stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pumped {
    /// The message is written.
    Sent,
    /// The message is complete, and left to the caller to write; see [`Small::Queue`].
    Queued,
    /// The body has nothing yet, and all it gave is written.
    AwaitsBody,
    /// The receiver takes no more at the moment.
    AwaitsReceiver,
}

/// What becomes of a small message that is complete at once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Small {
    /// It is written like any other.
    #[default]
    Write,
    /// It stays queued, to leave with others ([`Wire::write_with_batch`]), if this thread has batches.
    Queue,
}

/// Pumps until the body is sent or something blocks; wakes the task when that changes.
///
/// What is ready is gathered before a write, so a head and a small body leave in one write.
pub(crate) fn poll_pump(
    body: &mut Body,
    encoder: &mut BodyEncoder,
    wire: &Wire,
    small: Small,
    cx: &mut Context<'_>,
) -> Result<Pumped, PumpError> {
    loop {
        let mut out = wire.out.borrow_mut();
        let gathered = poll_gather(body, encoder, &mut out, cx)?;
        if small == Small::Queue && encoder.is_finished() && out.has_room() && has_batches() {
            return Ok(Pumped::Queued);
        }
        drop(out);
        match wire.poll_write(cx) {
            Poll::Ready(Ok(())) if encoder.is_finished() => return Ok(Pumped::Sent),
            Poll::Ready(Ok(())) if gathered.is_pending() => return Ok(Pumped::AwaitsBody),
            Poll::Ready(Ok(())) => {}
            Poll::Ready(Err(_)) => return Err(PumpError::Io),
            Poll::Pending => return Ok(Pumped::AwaitsReceiver),
        }
    }
}

/// Queues the body up to its end, or as far as there is room.
fn poll_gather(
    body: &mut Body,
    encoder: &mut BodyEncoder,
    out: &mut Outgoing,
    cx: &mut Context<'_>,
) -> Poll<Result<(), PumpError>> {
    while !encoder.is_finished() && out.has_room() {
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
