//! Read and write halves of a plaintext or TLS connection.

use std::{
    io::{self, IoSlice},
    pin::Pin,
    task::{Context, Poll},
};

use tidegate_edge_transport::io::Io;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf, ReadHalf, WriteHalf},
    net::{
        TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
};
use tokio_rustls::TlsStream;

type Encrypted = Box<TlsStream<TcpStream>>;

/// The read half.
#[derive(Debug)]
pub(crate) enum Source {
    Clear(OwnedReadHalf),
    Tls(ReadHalf<Encrypted>),
}

/// The write half.
#[derive(Debug)]
pub(crate) enum Sink {
    Clear(OwnedWriteHalf),
    Tls(WriteHalf<Encrypted>),
}

/// Splits a connection into its halves.
pub(crate) fn split(io: Io) -> (Source, Sink) {
    match io {
        Io::Plain(stream) => {
            let (source, sink) = stream.into_split();
            (Source::Clear(source), Sink::Clear(sink))
        }
        Io::Tls(stream) => {
            let (source, sink) = tokio::io::split(stream);
            (Source::Tls(source), Sink::Tls(sink))
        }
    }
}

impl Source {
    /// Returns true if a read would certainly wait. The task is then woken as by that read.
    pub(crate) fn would_wait(&self, cx: &mut Context<'_>) -> bool {
        match self {
            Self::Clear(source) => source.as_ref().poll_read_ready(cx).is_pending(),
            Self::Tls(_) => false,
        }
    }
}

impl AsyncRead for Source {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Clear(source) => Pin::new(source).poll_read(cx, buffer),
            Self::Tls(source) => Pin::new(source).poll_read(cx, buffer),
        }
    }
}

impl AsyncWrite for Sink {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Clear(sink) => Pin::new(sink).poll_write(cx, bytes),
            Self::Tls(sink) => Pin::new(sink).poll_write(cx, bytes),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Clear(sink) => Pin::new(sink).poll_write_vectored(cx, slices),
            Self::Tls(sink) => Pin::new(sink).poll_write_vectored(cx, slices),
        }
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Clear(sink) => Pin::new(sink).poll_flush(cx),
            Self::Tls(sink) => Pin::new(sink).poll_flush(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Clear(sink) => Pin::new(sink).poll_shutdown(cx),
            Self::Tls(sink) => Pin::new(sink).poll_shutdown(cx),
        }
    }
}
