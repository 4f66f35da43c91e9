//! A real SOAP server: spyne, with the service in `soap.py`.

use std::{
    io::{BufRead as _, BufReader},
    net::SocketAddr,
    process::{Child, Command, Stdio},
};

use anyhow::Context as _;

use crate::install::installed;

/// Serves SOAP 1.1 at `/v11`, where it validates requests against its schema, and SOAP 1.2 at `/v12`. Each has its WSDL
/// at `?wsdl`. It ends when it is dropped, or with this process.
#[derive(Debug)]
pub struct SoapServer {
    process: Child,
    address: SocketAddr,
}

impl SoapServer {
    /// Starts it on a free loopback port.
    ///
    /// # Errors
    /// It cannot be installed or started.
    pub fn start() -> anyhow::Result<Self> {
        let mut process = Command::new(installed("spyne")?)
            .args(["-c", include_str!("soap.py")])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut port = String::new();
        BufReader::new(process.stdout.take().context("its output")?).read_line(&mut port)?;
        let port: u16 = port.trim().parse().context("spyne did not start")?;
        Ok(Self {
            process,
            address: ([127, 0, 0, 1], port).into(),
        })
    }

    /// Returns its address.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for SoapServer {
    fn drop(&mut self) {
        // Waiting closes its standard input, which ends it.
        let _ = self.process.wait();
    }
}
