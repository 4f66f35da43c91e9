//! Copies bytes both ways between a client and an upstream that agreed to switch protocols.

use std::{
    future::poll_fn,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use bytes::{Buf, Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite};

use super::{close_frame::CloseFrameScanner, tapped_stream::TappedStream};
use crate::{
    time_limit::TimeLimit,
    timers::Deadline,
    upstream::{ClientStream, TunnelEvent, UpgradedIo, UpgradedPeer},
};

/// Read size of one direction; also the maximum held for a slow receiver.
const COPY_BYTES: usize = 16 * 1024;

/// Copies until both sides have closed, one fails, access is withdrawn, or both are idle for `idle` and for the
/// idle timeout of the upstream.
///
/// When one side closes, the other's sending half is shut down.
pub(super) async fn tunnel(
    stream: impl ClientStream + 'static,
    read: BytesMut,
    upstream: UpgradedIo,
    idle: Duration,
) {
    let UpgradedIo {
        peer,
        tap,
        withdrawal,
    } = upstream;
    let mut client = TappedStream { stream, tap };
    client.report(TunnelEvent::FromClient(read.len() as u64));
    let (mut backend, backend_read, _guard, pause) = match peer {
        UpgradedPeer::Upstream {
            io,
            read,
            guard,
            pause,
        } => (io, read, guard, pause),
        UpgradedPeer::Local(serve) => return serve(Box::new(client), read).await,
    };
    let mut up = Direction::starting_with(read.freeze());
    let (mut scanner, mut has_failed) = (CloseFrameScanner::default(), false);
    scanner.scan(&backend_read);
    let mut down = Direction::starting_with(backend_read);
    let idle = TimeLimit::new("the edge's idle limit for tunnels", idle).or_longer(pause);
    let deadline = Deadline::new();
    deadline.arm(idle.time);
    poll_fn(|cx| {
        if withdrawal
            .as_ref()
            .is_some_and(|withdrawal| withdrawal.is_signalled(cx))
        {
            client.report(TunnelEvent::Withdrawn);
            return Poll::Ready(());
        }
        let before = up.moved + down.moved;
        let up_ended = up.poll_copy(&mut client, &mut backend, |_| (), cx);
        let down_ended = down.poll_copy(&mut backend, &mut client, |read| scanner.scan(read), cx);
        let failure = match scanner.code {
            // "Internal error" and "bad gateway".
            Some(1011 | 1014) => Some(TunnelEvent::UpstreamFailed),
            None if down.has_source_ended && !up.has_source_ended => {
                Some(TunnelEvent::UpstreamAborted)
            }
            _ => None,
        };
        if let Some(failure) = failure.filter(|_| !has_failed) {
            has_failed = true;
            client.report(failure);
        }
        let failed = |ended: &Poll<bool>| matches!(ended, Poll::Ready(false));
        if failed(&up_ended) || failed(&down_ended) || up.is_closed() && down.is_closed() {
            return Poll::Ready(());
        }
        if up.moved + down.moved != before {
            deadline.arm(idle.time);
        }
        deadline
            .poll_expired(cx)
            .map(|()| client.report(TunnelEvent::TimedOut(idle)))
    })
    .await;
}

/// One direction of a tunnel.
struct Direction {
    pending: Bytes,
    buffer: BytesMut,
    stage: Stage,
    moved: u64,
    has_source_ended: bool,
}

#[derive(PartialEq, Eq)]
enum Stage {
    Copying,
    Closing,
    Closed,
}

impl Direction {
    fn starting_with(pending: Bytes) -> Direction {
        Direction {
            pending,
            buffer: BytesMut::new(),
            stage: Stage::Copying,
            moved: 0,
            has_source_ended: false,
        }
    }

    fn is_closed(&self) -> bool {
        self.stage == Stage::Closed
    }

    /// Copies what it can: `Ready(true)` once EOF was forwarded, `Ready(false)` on failure.
    fn poll_copy(
        &mut self,
        from: &mut (impl AsyncRead + Unpin),
        to: &mut (impl AsyncWrite + Unpin),
        mut on_read: impl FnMut(&[u8]),
        cx: &mut Context<'_>,
    ) -> Poll<bool> {
        loop {
            while !self.pending.is_empty() {
                match std::task::ready!(Pin::new(&mut *to).poll_write(cx, &self.pending)) {
                    Ok(0) | Err(_) => return Poll::Ready(false),
                    Ok(written) => {
                        self.pending.advance(written);
                        self.moved += written as u64;
                    }
                }
            }
            match self.stage {
                Stage::Closed => return Poll::Ready(true),
                Stage::Closing => {
                    // Shutdown fails if the peer has already closed.
                    let _ = std::task::ready!(Pin::new(&mut *to).poll_shutdown(cx));
                    self.stage = Stage::Closed;
                    continue;
                }
                Stage::Copying => {}
            }
            if std::task::ready!(Pin::new(&mut *to).poll_flush(cx)).is_err() {
                return Poll::Ready(false);
            }
            if self.buffer.capacity() < COPY_BYTES / 2 {
                self.buffer.reserve(COPY_BYTES);
            }
            let read = tokio_util::io::poll_read_buf(Pin::new(&mut *from), cx, &mut self.buffer);
            let read = std::task::ready!(read);
            self.has_source_ended = !matches!(read, Ok(1..));
            match read {
                Err(_) => return Poll::Ready(false),
                Ok(0) => self.stage = Stage::Closing,
                Ok(_) => {
                    self.pending = self.buffer.split().freeze();
                    on_read(&self.pending);
                }
            }
        }
    }
}
