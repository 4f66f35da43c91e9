//! Copies bytes both ways until both sides have closed, one fails, or an idle timeout expires.

use std::{
    io,
    sync::atomic::{AtomicU64, Ordering},
    time::{Duration, Instant},
};

use tidegate_edge_core::analytics::Meter;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// Bytes read at once. Two of these are all that a connection holds.
pub(crate) const BUFFER_BYTES: usize = 16 * 1024;

/// Maximum interval between idle checks; short timeouts are checked more often.
const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(5);
const CHECK_INTERVAL_MIN: Duration = Duration::from_millis(10);

/// One side of a pipe.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// Idle timeouts; `None` for no limit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct IdleLimits {
    /// For both directions together.
    pub(crate) both: Option<Duration>,
    /// From the endpoint.
    pub(crate) from_endpoint: Option<Duration>,
    /// To the endpoint.
    pub(crate) to_endpoint: Option<Duration>,
}

/// Byte count and last activity of one direction.
#[derive(Debug)]
struct DirectionStats {
    started: Instant,
    last_ms: AtomicU64,
    bytes: AtomicU64,
}

impl DirectionStats {
    fn new() -> Self {
        Self {
            started: Instant::now(),
            last_ms: AtomicU64::new(0),
            bytes: AtomicU64::new(0),
        }
    }

    fn record(&self, bytes: usize) {
        self.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        let now = u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.last_ms.store(now, Ordering::Relaxed);
    }

    fn idle(&self) -> Duration {
        let last = Duration::from_millis(self.last_ms.load(Ordering::Relaxed));
        self.started.elapsed().saturating_sub(last)
    }
}

/// Statistics of both directions, readable while the pipe runs.
#[derive(Debug)]
pub(crate) struct PipeStats {
    to_endpoint: DirectionStats,
    to_client: DirectionStats,
    /// Counts the bytes for analytics as they pass.
    pub(crate) meter: Option<Meter>,
}

impl PipeStats {
    pub(crate) fn new() -> Self {
        Self {
            to_endpoint: DirectionStats::new(),
            to_client: DirectionStats::new(),
            meter: None,
        }
    }

    fn sent(&self, bytes: usize) {
        self.to_endpoint.record(bytes);
        if let Some(meter) = &self.meter {
            meter.add_request_bytes(bytes as u64);
        }
    }

    fn received(&self, bytes: usize) {
        self.to_client.record(bytes);
        if let Some(meter) = &self.meter {
            meter.add_response_bytes(bytes as u64);
        }
    }

    /// Returns the bytes transferred so far.
    pub(crate) fn byte_counts(&self) -> ByteCounts {
        ByteCounts {
            to_endpoint: self.to_endpoint.bytes.load(Ordering::Relaxed),
            to_client: self.to_client.bytes.load(Ordering::Relaxed),
        }
    }
}

/// Bytes transferred in each direction.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct ByteCounts {
    pub(crate) to_endpoint: u64,
    pub(crate) to_client: u64,
}

/// Why a pipe stopped before both sides closed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PipeError {
    /// An idle timeout expired.
    #[error("idle timeout")]
    Idle,
    /// Reading from the endpoint failed.
    #[error("the endpoint's connection failed")]
    Endpoint(#[source] io::Error),
    /// The client's connection failed, or the client sent to an endpoint that had closed.
    #[error("connection failed")]
    Io(#[from] io::Error),
}

/// Pipes until both sides have closed. Half-closed connections stay open in the other direction; a
/// side that does not read applies backpressure to the other.
pub(crate) async fn pipe(
    client: impl Stream,
    endpoint: impl Stream,
    limits: IdleLimits,
    flows: &PipeStats,
) -> Result<(), PipeError> {
    let (from_client, to_client) = tokio::io::split(client);
    let (from_endpoint, to_endpoint) = tokio::io::split(endpoint);
    let (up, down) = (&flows.to_endpoint, &flows.to_client);
    tokio::select! {
        ended = async {
            tokio::try_join!(
                copy(from_client, to_endpoint, |bytes| flows.sent(bytes), PipeError::Io),
                copy(from_endpoint, to_client, |bytes| flows.received(bytes), endpoint_error),
            )
        } => ended.map(|_| ()),
        () = idle(up, down, limits) => Err(PipeError::Idle),
    }
}

/// Many TLS servers close without `close_notify`, which is no failure.
fn endpoint_error(error: io::Error) -> PipeError {
    match error.kind() {
        io::ErrorKind::UnexpectedEof => PipeError::Io(error),
        _ => PipeError::Endpoint(error),
    }
}

async fn copy(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    count: impl Fn(usize),
    read_error: fn(io::Error) -> PipeError,
) -> Result<(), PipeError> {
    let mut buffer = vec![0; BUFFER_BYTES];
    loop {
        let length = from.read(&mut buffer).await.map_err(read_error)?;
        let Some(data) = buffer.get(..length).filter(|data| !data.is_empty()) else {
            return Ok(to.shutdown().await?);
        };
        to.write_all(data).await?;
        // TLS buffers partial records until flushed.
        to.flush().await?;
        count(length);
    }
}

/// Completes when an idle timeout expires; never without limits.
async fn idle(up: &DirectionStats, down: &DirectionStats, limits: IdleLimits) {
    let all = [limits.both, limits.from_endpoint, limits.to_endpoint];
    let Some(shortest) = all.into_iter().flatten().min() else {
        return std::future::pending().await;
    };
    let interval = (shortest / 4).clamp(CHECK_INTERVAL_MIN, CHECK_INTERVAL_MAX);
    let is_over =
        |limit: Option<Duration>, idle: Duration| limit.is_some_and(|limit| idle >= limit);
    loop {
        tokio::time::sleep(interval).await;
        if is_over(limits.both, up.idle().min(down.idle()))
            || is_over(limits.from_endpoint, down.idle())
            || is_over(limits.to_endpoint, up.idle())
        {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn half_closed_side_still_receives() {
        let (mut client, edge_client) = tokio::io::duplex(64);
        let (mut endpoint, edge_endpoint) = tokio::io::duplex(64);
        let piped = tokio::spawn(async move {
            let flows = PipeStats::new();
            let ended = pipe(edge_client, edge_endpoint, IdleLimits::default(), &flows).await;
            (flows.byte_counts(), ended)
        });
        client.write_all(b"question").await.unwrap();
        client.shutdown().await.unwrap();
        let mut requested = String::new();
        endpoint.read_to_string(&mut requested).await.unwrap();
        assert_eq!(requested, "question");
        endpoint.write_all(b"answer").await.unwrap();
        endpoint.shutdown().await.unwrap();
        let mut responded = String::new();
        client.read_to_string(&mut responded).await.unwrap();
        assert_eq!(responded, "answer");
        let (passed, ended) = piped.await.unwrap();
        assert_eq!(
            passed,
            ByteCounts {
                to_endpoint: 8,
                to_client: 6
            }
        );
        assert!(ended.is_ok());
    }

    #[tokio::test]
    async fn slow_reader_applies_backpressure() {
        let (mut client, edge_client) = tokio::io::duplex(1024);
        let (_endpoint, edge_endpoint) = tokio::io::duplex(1024);
        let piped = tokio::spawn(async move {
            let limits = IdleLimits {
                both: Some(Duration::from_millis(100)),
                ..IdleLimits::default()
            };
            let flows = PipeStats::new();
            let ended = pipe(edge_client, edge_endpoint, limits, &flows).await;
            (flows.byte_counts(), ended)
        });
        let written = client.write_all(&[0; 10 * BUFFER_BYTES]).await;
        assert!(written.is_err(), "the pipe is idle before all is taken");
        let (passed, ended) = piped.await.unwrap();
        assert!(passed.to_endpoint <= BUFFER_BYTES as u64, "{passed:?}");
        assert!(matches!(ended, Err(PipeError::Idle)));
    }

    #[tokio::test]
    async fn idle_pipe_times_out() {
        let limit = Some(Duration::from_millis(30));
        for limits in [
            IdleLimits {
                both: limit,
                ..IdleLimits::default()
            },
            IdleLimits {
                from_endpoint: limit,
                ..IdleLimits::default()
            },
            IdleLimits {
                to_endpoint: limit,
                ..IdleLimits::default()
            },
        ] {
            let (_client, edge_client) = tokio::io::duplex(64);
            let (_endpoint, edge_endpoint) = tokio::io::duplex(64);
            let flows = PipeStats::new();
            let ended = pipe(edge_client, edge_endpoint, limits, &flows).await;
            assert_eq!(flows.byte_counts(), ByteCounts::default());
            assert!(matches!(ended, Err(PipeError::Idle)));
        }
    }
}
