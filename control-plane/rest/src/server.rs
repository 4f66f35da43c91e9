//! REST listener: TLS, HTTP/1.1 and HTTP/2, and per-client limits.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use axum::Router;
use hyper_util::{
    rt::{TokioExecutor, TokioIo, TokioTimer},
    server::conn::auto,
    service::TowerToHyperService,
};
use rustls::ServerConfig;
use tidegate_control_fairness::{Caller, FairLimit, LimitPermit, SharedResource};
use tidegate_telemetry::tasks::Tasks;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{sleep, timeout},
};
use tokio_rustls::TlsAcceptor;
use tokio_util::{either::Either, sync::CancellationToken};
use tower::ServiceExt as _;

use crate::keep_alive::{KeepAlive, KeptConnections};

/// Maximum concurrent connections; further ones wait in the backlog. Those beyond the share of an address are closed.
const CONNECTIONS_MAX: u32 = 1280;
/// TLS handshake timeout.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for a request head, counted from the end of the previous request. It is also the idle
/// timeout.
const HEAD_TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for a request body.
pub(crate) const BODY_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum size of a request head.
const HEAD_BYTES_MAX: usize = 64 * 1024;
/// Maximum concurrent streams per HTTP/2 connection.
const STREAMS_MAX: u32 = 100;
/// Time that in-flight requests get to finish at shutdown.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);
/// Time that connection tasks get to exit after cancellation.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// Backoff after a failed accept, usually caused by running out of file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// Serves `router` on `listener` until `drain` is cancelled. Then finishes in-flight requests and
/// returns when their connections have closed, or after a timeout.
///
/// The ALPN protocols of `tls` are set here; without it, HTTP is plain. Each request has the client's [`SocketAddr`] as an extension.
pub async fn serve(
    listener: TcpListener,
    tls: Option<ServerConfig>,
    router: Router,
    drain: CancellationToken,
) {
    let tasks = Tasks::new();
    let acceptor = tls.map(|mut tls| {
        tls.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        TlsAcceptor::from(Arc::new(tls))
    });
    let slots = usize::try_from(CONNECTIONS_MAX).unwrap_or(usize::MAX);
    let shares = FairLimit::new(SharedResource::Connections, slots);
    let slots = Arc::new(Semaphore::new(slots));
    let accept = async {
        let mut kept = KeptConnections::default();
        loop {
            // The semaphore is never closed.
            let Ok(slot) = Arc::clone(&slots).acquire_owned().await else {
                return;
            };
            match listener.accept().await {
                Ok((stream, address)) => {
                    let Some(share) = shares.try_acquire(Caller::anonymous(Some(address.ip())))
                    else {
                        continue;
                    };
                    let slot = Slot {
                        keep_alive: kept.add(address.ip()),
                        _share: share,
                        _permit: slot,
                    };
                    let (acceptor, router) = (acceptor.clone(), router.clone());
                    let connection =
                        connection(stream, address, acceptor, router, drain.clone(), slot);
                    tasks.spawn("rest_connection", connection);
                }
                Err(error) => {
                    tracing::warn!(%error, "cannot accept rest connection");
                    sleep(ACCEPT_BACKOFF).await;
                }
            }
        }
    };
    drain.run_until_cancelled(accept).await;
    // All slots are free once no connection is left.
    let drained = slots.acquire_many(CONNECTIONS_MAX);
    if timeout(DRAIN_TIMEOUT, drained).await.is_err() {
        tracing::warn!("timed out draining rest connections");
    }
    tasks.stop(CLOSE_TIMEOUT).await;
}

/// What an open connection holds.
struct Slot {
    keep_alive: KeepAlive,
    /// Dropped before the permit, so that the connection which gets the permit finds a share.
    _share: LimitPermit,
    _permit: OwnedSemaphorePermit,
}

async fn connection(
    stream: TcpStream,
    address: SocketAddr,
    acceptor: Option<TlsAcceptor>,
    router: Router,
    drain: CancellationToken,
    slot: Slot,
) {
    // A failure only adds latency.
    let _ = stream.set_nodelay(true);
    let stream = match acceptor {
        None => Either::Left(stream),
        Some(acceptor) => match timeout(HANDSHAKE_TIMEOUT, acceptor.accept(stream)).await {
            Ok(Ok(stream)) => Either::Right(stream),
            Ok(Err(error)) => return tracing::debug!(%error, "rest handshake failed"),
            Err(_elapsed) => return tracing::debug!("rest handshake timed out"),
        },
    };
    let mut builder = auto::Builder::new(TokioExecutor::new());
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(HEAD_TIMEOUT)
        .max_buf_size(HEAD_BYTES_MAX);
    builder
        .http2()
        .timer(TokioTimer::new())
        .keep_alive_interval(HEAD_TIMEOUT)
        .max_concurrent_streams(STREAMS_MAX)
        .max_header_list_size(u32::try_from(HEAD_BYTES_MAX).unwrap_or(u32::MAX));
    let service =
        TowerToHyperService::new(router.map_request(move |mut request: http::Request<_>| {
            request.extensions_mut().insert(address);
            request
        }));
    let serving = builder.serve_connection(TokioIo::new(stream), service);
    tokio::pin!(serving);
    let result = tokio::select! {
        result = serving.as_mut() => result,
        _ = drain.run_until_cancelled(slot.keep_alive.ended()) => {
            serving.as_mut().graceful_shutdown();
            serving.await
        }
    };
    if let Err(error) = result {
        tracing::debug!(%error, "rest connection failed");
    }
}
