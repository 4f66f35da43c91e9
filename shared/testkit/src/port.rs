//! Ports for programs that cannot choose their own.

use std::{
    io, mem,
    net::{Ipv4Addr, TcpListener},
    ops::Range,
    os::{
        linux::net::SocketAddrExt as _,
        unix::net::{SocketAddr, UnixDatagram},
    },
};

use anyhow::Context as _;

/// Below the ranges of `tidegate dev` and of the kernel, which gives its ports to any listener or outgoing connection.
const PORTS: Range<u16> = 10_000..18_000;
const ATTEMPTS: usize = 100;

/// Returns a port of 127.0.0.1 that is still free when a program starts.
///
/// # Errors
/// Fails if it finds none.
pub fn free_port() -> anyhow::Result<u16> {
    (0..ATTEMPTS)
        .map(|_| rand::random_range(PORTS))
        .find(|port| reserve(*port).is_ok())
        .context("no free port")
}

/// Keeps a free port from all other calls until this process ends. A JVM can take a minute to bind its port.
fn reserve(port: u16) -> io::Result<()> {
    let name = SocketAddr::from_abstract_name(format!("tidegate-port-{port}"))?;
    let reservation = UnixDatagram::bind_addr(&name)?;
    TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
    mem::forget(reservation);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_is_given_out_once() {
        assert!(reserve(free_port().unwrap()).is_err());
    }
}
