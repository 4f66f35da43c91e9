//! An HTTP/1.1 client that can leave a request unfinished, or read its response slowly.

use std::{convert::Infallible, fmt, future::pending, net::SocketAddr, time::Duration};

use anyhow::Context as _;
use bytes::Bytes;
use tokio::io::{AsyncBufRead, AsyncWriteExt as _, BufReader};

use super::wire::{Head, READ_BYTES, discard, socket};

const SLOW_READ_BYTES: u64 = 5 << 10;
const SLOW_READ_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Pace {
    Normal,
    /// The last byte of the body is never sent.
    Unfinished,
    SlowReader,
}

/// How a request ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outcome {
    /// A complete response.
    Status(u16),
    /// 503 with `Retry-After`.
    Shed,
    /// The connection failed before the response was complete.
    Closed,
    /// It was still running at its deadline.
    Open,
}

impl Outcome {
    pub(super) const OK: Self = Self::Status(200);
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Status(status) => status.fmt(f),
            Self::Shed => f.write_str("shed"),
            Self::Closed => f.write_str("closed"),
            Self::Open => f.write_str("open"),
        }
    }
}

#[derive(Debug, Clone)]
pub(super) struct Request {
    path: &'static str,
    body: Bytes,
    pace: Pace,
}

impl Request {
    pub(super) fn get(path: &'static str) -> Self {
        Self::post(path, String::new())
    }

    pub(super) fn post(path: &'static str, body: String) -> Self {
        Self {
            path,
            body: body.into(),
            pace: Pace::Normal,
        }
    }

    pub(super) fn with(self, pace: Pace) -> Self {
        Self { pace, ..self }
    }

    /// Sends the request on a new connection. `query` is empty or begins with `?`.
    pub(super) async fn send(
        &self,
        gateway: SocketAddr,
        query: &str,
        deadline: tokio::time::Instant,
    ) -> Outcome {
        match tokio::time::timeout_at(deadline, self.exchange(gateway, query)).await {
            Ok(result) => result.unwrap_or(Outcome::Closed),
            Err(_elapsed) => Outcome::Open,
        }
    }

    async fn exchange(&self, gateway: SocketAddr, query: &str) -> anyhow::Result<Outcome> {
        let mut stream = socket()?.connect(gateway).await?;
        stream.set_nodelay(true)?;
        let (reader, mut writer) = stream.split();
        let (path, length) = (self.path, self.body.len());
        let method = if length == 0 { "GET" } else { "POST" };
        let head = format!(
            "{method} {path}{query} HTTP/1.1\r\nHost: bench\r\nContent-Type: application/json\r\nContent-Length: {length}\r\n\r\n"
        );
        writer.write_all(head.as_bytes()).await?;
        let upload = async {
            let sent = length - usize::from(self.pace == Pace::Unfinished);
            // A gateway may respond and close without reading the body, so only the response decides.
            let _ = writer.write_all(&self.body[..sent]).await;
            pending::<Infallible>().await
        };
        tokio::select! {
            outcome = self.receive(BufReader::with_capacity(READ_BYTES, reader)) => outcome,
            never = upload => match never {},
        }
    }

    async fn receive(&self, mut reader: impl AsyncBufRead + Unpin) -> anyhow::Result<Outcome> {
        let head = Head::read(&mut reader).await?;
        let status = head.path_or_status()?.parse()?;
        let mut left = head.content_length()?.context("a Content-Length")?;
        while self.pace == Pace::SlowReader && left > SLOW_READ_BYTES {
            discard(&mut reader, SLOW_READ_BYTES).await?;
            left -= SLOW_READ_BYTES;
            tokio::time::sleep(SLOW_READ_INTERVAL).await;
        }
        discard(&mut reader, left).await?;
        Ok(match (status, head.header("retry-after")) {
            (503, Some(_)) => Outcome::Shed,
            _ => Outcome::Status(status),
        })
    }
}
