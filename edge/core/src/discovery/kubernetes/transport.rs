//! Sends the requests of a `kube` client through the edge's upstream client, and enforces the limits that `kube` lacks.
//!
//! `kube` needs a service that is `Send`, and the pools are not, so requests and bodies pass through channels.

use std::{
    convert::Infallible,
    future::{pending, poll_fn},
    pin::{Pin, pin},
    task::{Context, Poll},
    time::Duration,
};

use bytes::Bytes;
use futures::{FutureExt as _, future::LocalBoxFuture};
use http::{HeaderMap, HeaderValue, Request, Response, StatusCode, Uri, header};
use http_body::{Body as _, Frame};
use tidegate_edge_transport::{body::Body, upstream::UpstreamPools};
use tokio::{
    sync::{mpsc, oneshot, watch},
    time::{Instant, sleep, timeout_at},
};
use tower::BoxError;

use super::token::bearer;
use crate::discovery::{api_client::ApiClient, provider::DiscoveryError};

/// Response and idle timeout of a watch, which the API server closes after 290 seconds.
pub(in crate::discovery) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(305);

/// A watch that stays open this long is healthy; one that the server closes earlier has failed.
const WATCH_ESTABLISHED: Duration = Duration::from_secs(1);

/// Timeout of a list with all its pages.
const LIST_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum pages of one list.
pub(super) const PAGES_MAX: usize = 40;

/// Largest page. A slice holds 100 endpoints, rarely 1000.
const PAGE_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Longest line of a watch: one object.
const LINE_BYTES_MAX: usize = 4 * 1024 * 1024;

/// What a watch reads, and as whom. Groups share a watch only if all of it is equal, so none sees more than its own
/// credentials allow. A watch of all namespaces would need a ClusterRole.
#[derive(Debug, Clone, PartialEq)]
pub(in crate::discovery) struct WatchScope {
    pub(in crate::discovery) client: ApiClient,
    pub(in crate::discovery) namespace: Box<str>,
    pub(in crate::discovery) token_file: Option<Box<str>>,
}

/// A client for one watcher, which makes one request at a time.
pub(super) struct Connection {
    /// Its requests fail with a [`DiscoveryError`] in `kube::Error::Service`.
    pub(super) client: kube::Client,
    /// Serves the client while it is polled.
    pub(super) driver: LocalBoxFuture<'static, Infallible>,
    /// Whether a healthy watch is open.
    pub(super) is_watching: watch::Receiver<bool>,
}

struct Call {
    uri: Uri,
    reply: oneshot::Sender<Result<ChannelBody, DiscoveryError>>,
}

struct ChannelBody(mpsc::Receiver<Bytes>);

struct Transport {
    scope: WatchScope,
    pools: UpstreamPools,
    is_watching: watch::Sender<bool>,
    list_deadline: Instant,
    pages: usize,
    /// Why the last watch ended. The watcher resumes at once and silently after most such failures, so the request
    /// that resumes fails with it instead.
    watch_error: Option<DiscoveryError>,
}

impl Connection {
    pub(super) fn new(scope: WatchScope, pools: UpstreamPools) -> Self {
        let (sender, mut calls) = mpsc::channel(1);
        let service = tower::service_fn(move |request: Request<kube::client::Body>| {
            let (sender, uri) = (sender.clone(), request.uri().clone());
            async move {
                let (reply, response) = oneshot::channel();
                // If the driver is gone, `response` fails.
                let _ = sender.send(Call { uri, reply }).await;
                Ok::<_, BoxError>(Response::new(response.await??))
            }
        });
        let client = kube::Client::new(service, &*scope.namespace);
        let (sender, is_watching) = watch::channel(false);
        let mut transport = Transport {
            scope,
            pools,
            is_watching: sender,
            list_deadline: Instant::now(),
            pages: 0,
            watch_error: None,
        };
        let driver = async move {
            while let Some(call) = calls.recv().await {
                transport.serve(call).await;
            }
            pending().await
        };
        Self {
            client,
            driver: driver.boxed_local(),
            is_watching,
        }
    }
}

impl Transport {
    async fn serve(&mut self, Call { uri, reply }: Call) {
        let mut parameters = uri.query().unwrap_or_default().split('&');
        let is_watch = parameters.clone().any(|pair| pair == "watch=true");
        let is_first_page = !parameters.any(|pair| pair.starts_with("continue="));
        let path = uri.to_string();
        let result = match self.watch_error.take() {
            Some(error) if is_watch => Err(error),
            None if is_watch => self.open_watch(&path).await,
            _ => self.read_page(&path, is_first_page).await.map(Body::Full),
        };
        // Sending fails only if the watcher no longer wants the response.
        let (chunks, receiver) = mpsc::channel(1);
        match result {
            Err(error) => drop(reply.send(Err(error))),
            Ok(Body::Full(page)) if !is_watch => {
                let _ = chunks.try_send(page);
                let _ = reply.send(Ok(ChannelBody(receiver)));
            }
            Ok(body) => {
                let _ = reply.send(Ok(ChannelBody(receiver)));
                self.watch_error = self.follow_watch(body, &chunks).await.err();
                self.is_watching.send_replace(false);
            }
        }
    }

    fn headers(&self) -> Result<HeaderMap, DiscoveryError> {
        let mut headers = HeaderMap::new();
        headers.insert(header::ACCEPT, HeaderValue::from_static("application/json"));
        if let Some(file) = &self.scope.token_file {
            headers.insert(header::AUTHORIZATION, bearer(file)?);
        }
        Ok(headers)
    }

    async fn read_page(&mut self, path: &str, is_first: bool) -> Result<Bytes, DiscoveryError> {
        if is_first {
            (self.pages, self.list_deadline) = (0, Instant::now() + LIST_TIMEOUT);
        }
        self.pages += 1;
        if self.pages > PAGES_MAX {
            return Err(DiscoveryError::InvalidResponse("too many pages"));
        }
        let client = &self.scope.client;
        let page = client.read(&self.pools, path, self.headers()?, PAGE_BYTES_MAX);
        let page = timeout_at(self.list_deadline, page).await;
        let (_, content) = page.unwrap_or(Err(DiscoveryError::Timeout))?;
        Ok(content)
    }

    async fn open_watch(&self, path: &str) -> Result<Body, DiscoveryError> {
        let client = &self.scope.client;
        let response = client.get(&self.pools, path, self.headers()?).await?;
        match response.status() {
            StatusCode::OK => Ok(response.into_body()),
            other => Err(DiscoveryError::Status(other.as_u16())),
        }
    }

    /// Forwards a watch until either side ends it.
    async fn follow_watch(
        &self,
        body: Body,
        chunks: &mpsc::Sender<Bytes>,
    ) -> Result<(), DiscoveryError> {
        let mut forwarded = pin!(forward_lines(body, chunks));
        tokio::select! {
            biased;
            result = &mut forwarded => {
                return result.and(Err(DiscoveryError::InvalidResponse("the watch closed too early")));
            }
            () = sleep(WATCH_ESTABLISHED) => self.is_watching.send_replace(true),
        };
        forwarded.await
    }
}

async fn forward_lines(mut body: Body, chunks: &mpsc::Sender<Bytes>) -> Result<(), DiscoveryError> {
    // Bytes of the line that is not yet complete.
    let mut line_bytes = 0;
    loop {
        let frame = tokio::select! {
            frame = poll_fn(|cx| Pin::new(&mut body).poll_frame(cx)) => frame,
            () = chunks.closed() => return Ok(()),
        };
        let data = match frame {
            Some(frame) => frame?.into_data().unwrap_or_default(),
            None if line_bytes == 0 => return Ok(()),
            None => {
                return Err(DiscoveryError::InvalidResponse(
                    "the last line is truncated",
                ));
            }
        };
        line_bytes = match memchr::memrchr(b'\n', &data) {
            Some(end) => data.len() - end - 1,
            None => line_bytes + data.len(),
        };
        if line_bytes > LINE_BYTES_MAX {
            return Err(DiscoveryError::InvalidResponse("a line is too long"));
        }
        // If the watcher has gone, the next iteration notices.
        let _ = chunks.send(data).await;
    }
}

impl http_body::Body for ChannelBody {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let chunk = self.0.poll_recv(cx);
        chunk.map(|chunk| chunk.map(|data| Ok(Frame::data(data))))
    }
}
