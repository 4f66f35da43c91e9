//! Plaintext or TLS byte stream, for both client and upstream connections.

use std::net::{SocketAddr, TcpListener};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use std::{
    io::{self, IoSlice},
    sync::Arc,
};

use rustls::{ClientConfig, pki_types::ServerName};
use socket2::{SockRef, TcpKeepalive};
use tidegate_net::AddressRule;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::{TlsConnector, TlsStream};

/// Idle time before TCP keepalive probes start. Without them, a dead connection with no idle
/// timeout would never close.
const KEEP_ALIVE_AFTER: Duration = Duration::from_secs(60);

/// Time for [`connect`], the TLS handshake included.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Listen backlog; Linux caps it at `net.core.somaxconn`. If it is full, a client retries after one
/// second, then two, then four.
pub(crate) const BACKLOG: i32 = 4096;

/// Binds a non-blocking listener that a runtime can adopt.
///
/// # Errors
/// The address cannot be bound.
pub fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let listener = TcpListener::bind(address)?;
    // The standard library's backlog is 128, and many clients reconnect at once after an outage.
    SockRef::from(&listener).listen(BACKLOG)?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

/// Enables `TCP_NODELAY` and TCP keepalive, for long-lived connections.
///
/// # Errors
/// The peer has already disconnected.
pub fn configure_long_lived(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let keep_alive = TcpKeepalive::new().with_time(KEEP_ALIVE_AFTER);
    SockRef::from(stream).set_tcp_keepalive(&keep_alive)
}

/// Returns the addresses of an endpoint that the edge may connect to.
///
/// # Errors
/// The name does not resolve, or none of its addresses is allowed.
pub async fn endpoint_addresses(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    allowed_addresses(&AddressRule::for_endpoints(), host, port).await
}

/// Returns the addresses of a host that `rule` allows.
///
/// # Errors
/// As [`endpoint_addresses`].
pub async fn allowed_addresses(
    rule: &AddressRule,
    host: &str,
    port: u16,
) -> io::Result<Vec<SocketAddr>> {
    let addresses = tokio::net::lookup_host((host, port)).await?.collect();
    Ok(rule.filter(addresses)?)
}

/// Opens a long-lived connection to a broker, with TLS if there is a configuration.
///
/// # Errors
/// The connection or the handshake fails, or they take more than five seconds.
pub async fn connect(host: &str, port: u16, tls: Option<Arc<ClientConfig>>) -> io::Result<Io> {
    if let Some(network) = tidegate_net::mock_network() {
        return Err(network.deny("a broker"));
    }
    let connecting = async {
        let addresses = endpoint_addresses(host, port).await?;
        let stream = TcpStream::connect(addresses.as_slice()).await?;
        configure_long_lived(&stream)?;
        let Some(config) = tls else {
            return Ok(Io::Plain(stream));
        };
        let name = ServerName::try_from(host.to_owned());
        let name = name.map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))?;
        // Boxed, because a handshake is large and most callers only reuse a connection.
        let stream = Box::pin(TlsConnector::from(config).connect(name, stream)).await?;
        Ok(Io::Tls(Box::new(stream.into())))
    };
    tokio::time::timeout(CONNECT_TIMEOUT, connecting).await?
}

/// Whether an error of a new connection comes from TLS itself, as for an untrusted certificate, and not from the network.
pub fn is_tls_rejection(error: &(dyn std::error::Error + 'static)) -> bool {
    if let Some(error) = error.downcast_ref::<rustls::Error>() {
        return !matches!(error, rustls::Error::DecryptError);
    }
    // The `source` of an I/O error skips the error that it wraps.
    match error.downcast_ref::<io::Error>() {
        Some(error) => error.get_ref().is_some_and(|inner| is_tls_rejection(inner)),
        None => error.source().is_some_and(is_tls_rejection),
    }
}

/// A connected stream. An enum, not a trait object: the request path pays no indirect call for clear text.
#[derive(Debug)]
pub enum Io {
    /// Plaintext.
    Plain(TcpStream),
    /// TLS, as client or server.
    Tls(Box<TlsStream<TcpStream>>),
}

impl Io {
    /// Whether data or EOF is pending on a stream that should be idle. Consumes one byte.
    pub fn is_readable(&mut self) -> bool {
        let mut byte = [0; 1];
        match self {
            // Checks only the runtime's cached readiness and registers no waker.
            Io::Plain(stream) => !matches!(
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

    /// Makes closing the stream send a reset, so that the peer cannot mistake truncated data for
    /// complete.
    pub fn reset_on_close(&self) {
        // The socket may already be closed, which is fine.
        let _ = self.socket().set_zero_linger();
    }

    /// Whether the peer has reset the connection since the last check.
    pub(crate) fn is_reset(&self) -> bool {
        !matches!(self.socket().take_error(), Ok(None))
    }

    fn socket(&self) -> &TcpStream {
        match self {
            Io::Plain(stream) => stream,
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
            Io::Plain(stream) => Pin::new(stream).poll_read(cx, buffer),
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
            // Write directly, and involve the runtime only if the socket buffer is full.
            Io::Plain(stream) => match SockRef::from(&*stream).send(bytes) {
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
            Io::Plain(stream) => Pin::new(stream).poll_write_vectored(cx, slices),
            Io::Tls(stream) => Pin::new(stream.as_mut()).poll_write_vectored(cx, slices),
        }
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Io::Plain(stream) => Pin::new(stream).poll_flush(cx),
            Io::Tls(stream) => Pin::new(stream.as_mut()).poll_flush(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Io::Plain(stream) => Pin::new(stream).poll_shutdown(cx),
            Io::Tls(stream) => Pin::new(stream.as_mut()).poll_shutdown(cx),
        }
    }
}
