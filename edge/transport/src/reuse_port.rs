//! Listening sockets that share one address, so that each worker has its own.

use std::{
    io,
    net::{SocketAddr, TcpListener},
};

use socket2::{Domain, Protocol, Socket, Type};

use crate::io::BACKLOG;

/// Returns one more non-blocking listener on `address`. For the first one, the address must be unused.
pub(crate) fn listen(address: SocketAddr, is_first: bool) -> io::Result<TcpListener> {
    if is_first && address.port() != 0 {
        ensure_unused(address)?;
    }
    let socket = Socket::new(
        Domain::for_address(address),
        Type::STREAM,
        Some(Protocol::TCP),
    )?;
    socket.set_reuse_address(true)?;
    socket.set_reuse_port(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}

/// Fails if `address` is already in use. Otherwise `SO_REUSEPORT` would silently let a second
/// process of the same user share the port, and each would get half of the connections.
fn ensure_unused(address: SocketAddr) -> io::Result<()> {
    let probe = Socket::new(
        Domain::for_address(address),
        Type::STREAM,
        Some(Protocol::TCP),
    )?;
    probe.set_reuse_address(true)?;
    probe.bind(&address.into())
}
