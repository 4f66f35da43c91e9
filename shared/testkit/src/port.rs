//! Ports for programs that cannot choose their own.

use std::{
    net::{Ipv4Addr, TcpListener},
    ops::Range,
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
        .find(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).is_ok())
        .context("no free port")
}
