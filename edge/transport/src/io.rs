//! One byte stream to a peer, clear or encrypted, as both sides use it.

use std::io::{self, IoSlice};
use std::net::{SocketAddr, TcpListener};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;

/// A peer that is silent this long is asked whether it is still there: connections without idle limits would never end.
const KEEP_ALIVE_AFTER: Duration = Duration::from_secs(60);

/// Connections the kernel may hold for a listener that is busy. Linux cuts this to `net.core.somaxconn`. A client that
/// finds no room tries again after one second, then two, then four.
pub(crate) const BACKLOG: i32 = 4096;

/// Listens on an address, ready to be taken over by a runtime.
///
/// # Errors
/// The address cannot be bound.
pub fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let listener = TcpListener::bind(address)?;
    // The standard library leaves room for 128, and many clients come back at once after an outage.
    SockRef::from(&listener).listen(BACKLOG)?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

/// Makes a socket fit for protocols whose connections last: nothing waits to be sent with more, and the system asks a silent
/// peer whether it is still there.
///
/// # Errors
/// The peer is gone already.
pub fn long_lived(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let keep_alive = TcpKeepalive::new().with_time(KEEP_ALIVE_AFTER);
    SockRef::from(stream).set_tcp_keepalive(&keep_alive)
}

/// A connected stream. An enum, not a trait object: the request path pays no indirect call for clear text.
#[derive(Debug)]
pub enum Io {
    /// In clear text.
    Clear(TcpStream),
    /// Encrypted; this end may be either one.
    Tls(Box<TlsStream<TcpStream>>),
}

impl Io {
    /// Whether there is something to read, or the end, on a stream that should be silent. A byte of it is lost.
    pub(crate) fn is_readable(&mut self) -> bool {
        let mut byte = [0; 1];
        match self {
            // Costs a look at what the runtime knows already: nobody has to be woken later.
            Io::Clear(stream) => !matches!(
                stream.try_read(&mut byte),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock
            ),
            Io::Tls(stream) => {
                let mut cx = Context::from_waker(Waker::noop());
                let mut buffer = ReadBuf::new(&mut byte);
                Pin::new(stream.as_mut())
                    .poll_read(&mut cx, &mut buffer)
                    .is_ready()
            }
        }
    }

    /// Makes closing the stream send a reset, so that the peer cannot take what it got for complete.
    pub fn reset_on_close(&self) {
        // The socket may be closed already, which is what is wanted.
        let _ = self.socket().set_zero_linger();
    }

    /// Whether the peer has reset the connection since the last check.
    pub(crate) fn is_reset(&self) -> bool {
        !matches!(self.socket().take_error(), Ok(None))
    }

    fn socket(&self) -> &TcpStream {
        match self {
            Io::Clear(stream) => stream,
            Io::Tls(stream) => stream.get_ref().0,
        }
    }
}

impl AsyncRead for Io {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Io::Clear(stream) => Pin::new(stream).poll_read(cx, buffer),
            Io::Tls(stream) => Pin::new(stream.as_mut()).poll_read(cx, buffer),
        }
    }
}

impl AsyncWrite for Io {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            // A socket with room takes the bytes at once; only about a full one does the runtime have to be asked.
            Io::Clear(stream) => match SockRef::from(&*stream).send(bytes) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    Pin::new(stream).poll_write(cx, bytes)
                }
                written => Poll::Ready(written),
            },
            Io::Tls(stream) => Pin::new(stream.as_mut()).poll_write(cx, bytes),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Io::Clear(stream) => Pin::new(stream).poll_write_vectored(cx, slices),
            Io::Tls(stream) => Pin::new(stream.as_mut()).poll_write_vectored(cx, slices),
        }
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Io::Clear(stream) => Pin::new(stream).poll_flush(cx),
            Io::Tls(stream) => Pin::new(stream.as_mut()).poll_flush(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Io::Clear(stream) => Pin::new(stream).poll_shutdown(cx),
            Io::Tls(stream) => Pin::new(stream.as_mut()).poll_shutdown(cx),
        }
    }
}
