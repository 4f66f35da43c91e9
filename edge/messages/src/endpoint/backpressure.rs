//! Stops reading from a broker while its API is beyond its share of memory. AMQP limits only the number of messages that a broker
//! sends ahead, and its libraries read all of them, so their size is limited through the socket.

use std::{
    io::{self, IoSlice},
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};

use tidegate_edge_core::shares::SHARE_BACKOFF;
use tidegate_net::Backoff;
use tidegate_policy::budget::{ApiShares, Resource};
use tokio::{
    io::ReadBuf,
    time::{Instant, Sleep, sleep},
};

/// What a connection to a broker is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Subscribe,
    /// Such a connection is always read, because a confirmation frees the memory of its message.
    Publish,
}

/// A connection to a broker, with the I/O traits of both libraries.
#[derive(Debug)]
pub(super) struct Backpressure<S> {
    stream: S,
    shares: ApiShares,
    purpose: Purpose,
    backoff: Backoff,
    /// Created in advance, because a library may read on a thread without a runtime.
    delay: Pin<Box<Sleep>>,
}

impl<S: Unpin> Backpressure<S> {
    pub(super) fn new(stream: S, shares: ApiShares, purpose: Purpose) -> Self {
        Self {
            stream,
            shares,
            purpose,
            backoff: SHARE_BACKOFF,
            delay: Box::pin(sleep(Duration::ZERO)),
        }
    }

    fn stream(&mut self) -> Pin<&mut S> {
        Pin::new(&mut self.stream)
    }

    fn poll_memory(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        while self.purpose == Purpose::Subscribe && self.shares.has_excess(Resource::Memory) {
            ready!(self.delay.as_mut().poll(cx));
            if self.backoff.failures() == 0 {
                self.shares.shed(Resource::Memory);
            }
            self.delay
                .as_mut()
                .reset(Instant::now() + self.backoff.next_delay());
        }
        self.backoff.reset();
        Poll::Ready(())
    }
}

impl<S: tokio::io::AsyncRead + Unpin> tokio::io::AsyncRead for Backpressure<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        ready!(self.poll_memory(cx));
        self.stream().poll_read(cx, buffer)
    }
}

impl<S: futures::AsyncRead + Unpin> futures::AsyncRead for Backpressure<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        ready!(self.poll_memory(cx));
        self.stream().poll_read(cx, buffer)
    }
}

/// Passes writes through. The two traits differ only in the name of the method that closes.
macro_rules! forward_writes {
    ($write:path, $close:ident) => {
        impl<S: $write + Unpin> $write for Backpressure<S> {
            fn poll_write(
                mut self: Pin<&mut Self>,
                cx: &mut Context<'_>,
                data: &[u8],
            ) -> Poll<io::Result<usize>> {
                self.stream().poll_write(cx, data)
            }

            fn poll_write_vectored(
                mut self: Pin<&mut Self>,
                cx: &mut Context<'_>,
                data: &[IoSlice<'_>],
            ) -> Poll<io::Result<usize>> {
                self.stream().poll_write_vectored(cx, data)
            }

            fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
                self.stream().poll_flush(cx)
            }

            fn $close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
                self.stream().$close(cx)
            }
        }
    };
}

forward_writes!(tokio::io::AsyncWrite, poll_shutdown);
forward_writes!(futures::AsyncWrite, poll_close);
