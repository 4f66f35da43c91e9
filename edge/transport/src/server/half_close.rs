//! Distinguishes an HTTP/1 client that has half-closed its connection from one that has closed it.
//!
//! Both send a FIN, but only a closed socket responds to data with a reset. So the first byte of
//! the response, which is the same for every status, is sent ahead as a probe.

use std::{
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use tokio::io::AsyncWrite as _;

use crate::{
    h1::Http1Stream,
    timers::{Deadline, ticks, to_ticks},
};

/// The first byte of every status line.
const PROBE: &[u8] = b"H";

/// How often the socket is checked for a reset: reads show none after the end of the stream.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Longest pause of a response body if the FIN came before the response. No probe can be sent within a body.
const PAUSE_MAX_AFTER_EARLY_FIN: Duration = Duration::from_secs(60);

/// Longest pause if the FIN came during the response, which nearly always means that the client has
/// abandoned a stream.
const PAUSE_MAX_AFTER_LATE_FIN: Duration = Duration::from_secs(2);

/// The event that a connection waits for while it watches its client.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Awaiting {
    ResponseHead,
    ResponseBody,
    /// A body whose data is acknowledged once it is written, so that none must go to a client that has left.
    ConfirmedBody,
}

/// State of a connection that the client has half-closed.
pub(super) struct HalfClose {
    /// Number of the last request whose response was begun as a probe.
    probed: Option<u64>,
    next_check: Deadline,
    /// In ticks.
    pause_max: u64,
    /// Bytes written at the last progress, and its tick.
    progress: (u64, u64),
}

impl HalfClose {
    pub(super) fn new(awaiting: Awaiting) -> Self {
        Self {
            probed: None,
            next_check: Deadline::new(),
            pause_max: to_ticks(match awaiting {
                Awaiting::ResponseHead => PAUSE_MAX_AFTER_EARLY_FIN,
                Awaiting::ResponseBody => PAUSE_MAX_AFTER_LATE_FIN,
                Awaiting::ConfirmedBody => Duration::ZERO,
            }),
            progress: (0, ticks()),
        }
    }

    /// Becomes ready when the client of request number `request` is considered disconnected.
    pub(super) fn poll_disconnected(
        &mut self,
        wire: &Http1Stream,
        request: u64,
        awaiting: Awaiting,
        cx: &mut Context<'_>,
    ) -> Poll<()> {
        let is_gone = match awaiting {
            Awaiting::ResponseHead if self.probed.replace(request) == Some(request) => false,
            Awaiting::ResponseHead => probe(wire, cx).is_err(),
            Awaiting::ResponseBody | Awaiting::ConfirmedBody => self.has_paused_too_long(wire),
        };
        if is_gone || wire.io.borrow().is_reset() {
            return Poll::Ready(());
        }
        self.next_check.arm(CHECK_INTERVAL);
        self.next_check.poll_expired(cx)
    }

    fn has_paused_too_long(&mut self, wire: &Http1Stream) -> bool {
        let written = wire.out.borrow().total_written();
        if written != self.progress.0 {
            self.progress = (written, ticks());
        }
        ticks().saturating_sub(self.progress.1) >= self.pause_max
    }
}

/// Sends the probe, unless other bytes are on their way and serve as one.
fn probe(wire: &Http1Stream, cx: &mut Context<'_>) -> std::io::Result<()> {
    let (mut out, mut io) = (wire.out.borrow_mut(), wire.io.borrow_mut());
    if out.is_flushed()
        && let Poll::Ready(written) = Pin::new(&mut *io).poll_write(cx, PROBE)?
    {
        out.skip_next(written);
    }
    Ok(())
}
