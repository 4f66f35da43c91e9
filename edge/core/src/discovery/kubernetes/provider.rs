//! Lists and watches the EndpointSlices of one service.

use std::{
    io::Read as _,
    pin::Pin,
    time::{Duration, Instant},
};

use bytes::{Bytes, BytesMut};
use futures::future::LocalBoxFuture;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use http_body::Body as _;
use tidegate_edge_transport::{body::Body, upstream::UpstreamPools};

use super::slices::{Event, SliceList, Slices};
use crate::discovery::{
    Instance,
    api_client::{ApiClient, encoded},
    provider::{DiscoveryError, Provider},
};

/// Maximum duration of one watch. The API server then closes it, and the next one resumes from the
/// same version.
const WATCH_SECONDS: u32 = 290;

/// Response and idle timeout of a watch, which detects dead connections.
pub(in crate::discovery) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(305);

/// A watch that stays open this long is healthy; one that the server closes earlier has failed.
const WATCH_ESTABLISHED: Duration = Duration::from_secs(1);

/// Timeout of a list, which, unlike a watch, returns immediately.
const LIST_TIMEOUT: Duration = Duration::from_secs(30);

/// Slices of one page of a list.
const PAGE_SLICES: u32 = 250;

/// Maximum pages of one list; this covers more endpoints than the instance limit.
const PAGES_MAX: usize = 40;

/// Largest page. A slice holds 100 endpoints, rarely 1000.
const PAGE_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Longest line of a watch: one slice.
const LINE_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Largest token.
const TOKEN_BYTES_MAX: u64 = 64 * 1024;

/// The EndpointSlices of a service.
#[derive(Debug, Clone)]
pub(crate) struct KubernetesSource {
    pub(in crate::discovery) client: ApiClient,
    pub(in crate::discovery) namespace: Box<str>,
    pub(in crate::discovery) service: Box<str>,
    pub(in crate::discovery) port: Option<Box<str>>,
    pub(in crate::discovery) token_file: Option<Box<str>>,
}

/// Watches the slices of a service.
pub(in crate::discovery) struct Kubernetes {
    source: KubernetesSource,
    pools: UpstreamPools,
    slices: Slices,
    /// Resource version of `slices`; `None` forces a list.
    version: Option<String>,
    watch: Option<Watch>,
    /// True after a failure, until the endpoints have been reported again.
    has_failed: bool,
}

/// An open watch.
struct Watch {
    body: Body,
    buffer: BytesMut,
    started: Instant,
}

/// Why a watch produced no event.
enum WatchEnd {
    /// The server closed the watch cleanly.
    Closed,
    /// The version is too old to resume from.
    Gone,
    Failed(DiscoveryError),
}

impl<E: Into<DiscoveryError>> From<E> for WatchEnd {
    fn from(error: E) -> Self {
        WatchEnd::Failed(error.into())
    }
}

impl Kubernetes {
    pub(in crate::discovery) fn new(source: KubernetesSource, pools: UpstreamPools) -> Self {
        let slices = Slices::new(source.port.clone());
        Self {
            source,
            pools,
            slices,
            version: None,
            watch: None,
            has_failed: false,
        }
    }

    /// Returns the URL path of the service's slices, with `query` appended.
    fn path(&self, query: &str) -> String {
        let KubernetesSource {
            namespace, service, ..
        } = &self.source;
        format!(
            "/apis/discovery.k8s.io/v1/namespaces/{}/endpointslices?labelSelector={}{}{query}",
            encoded(namespace),
            "kubernetes.io%2Fservice-name%3D",
            encoded(service),
        )
    }

    fn headers(&self) -> Result<HeaderMap, DiscoveryError> {
        let mut headers = HeaderMap::new();
        let json = HeaderValue::from_static("application/json");
        headers.insert(header::ACCEPT, json);
        if let Some(file) = &self.source.token_file {
            headers.insert(header::AUTHORIZATION, bearer(file)?);
        }
        Ok(headers)
    }

    /// Reads all slices, page by page.
    async fn list(&mut self) -> Result<(), DiscoveryError> {
        let mut slices = Slices::new(self.source.port.clone());
        let mut continuation = String::new();
        for _ in 0..PAGES_MAX {
            let path = self.path(&format!("&limit={PAGE_SLICES}{continuation}"));
            let client = &self.source.client;
            let page = client.read(&self.pools, &path, self.headers()?, PAGE_BYTES_MAX);
            let (_, content) = page.await?;
            let SliceList { metadata, items } = serde_json::from_slice(&content)?;
            for slice in items.unwrap_or_default() {
                slices.put(slice)?;
            }
            match metadata.next_page {
                Some(token) if !token.is_empty() => {
                    continuation = format!("&continue={}", encoded(&token));
                }
                Some(_) | None => {
                    self.version = Some(metadata.resource_version);
                    self.slices = slices;
                    return Ok(());
                }
            }
        }
        Err(DiscoveryError::InvalidResponse("too many pages"))
    }

    /// Starts a watch from `version`.
    async fn watch(&self, version: &str) -> Result<Watch, WatchEnd> {
        let version = encoded(version);
        let path = self.path(&format!(
            "&watch=true&allowWatchBookmarks=true&timeoutSeconds={WATCH_SECONDS}&resourceVersion={version}"
        ));
        let headers = self.headers().map_err(WatchEnd::Failed)?;
        let client = &self.source.client;
        let (parts, body) = client.get(&self.pools, &path, headers).await?.into_parts();
        match parts.status {
            StatusCode::OK => Ok(Watch {
                body,
                buffer: BytesMut::new(),
                started: Instant::now(),
            }),
            StatusCode::GONE => Err(WatchEnd::Gone),
            other => Err(WatchEnd::Failed(DiscoveryError::Status(other.as_u16()))),
        }
    }

    /// Lists on the first call and watches afterwards. Returns when the endpoints may have changed.
    async fn wait_for_change(&mut self) -> Result<(), DiscoveryError> {
        loop {
            let Some(version) = self.version.clone() else {
                self.watch = None;
                let listed = tokio::time::timeout(LIST_TIMEOUT, self.list()).await;
                return listed.unwrap_or(Err(DiscoveryError::Timeout));
            };
            let mut watch = match self.watch.take() {
                Some(watch) => watch,
                None => match self.watch(&version).await {
                    Ok(watch) => watch,
                    Err(WatchEnd::Failed(error)) => return Err(error),
                    Err(WatchEnd::Gone | WatchEnd::Closed) => {
                        self.version = None;
                        continue;
                    }
                },
            };
            let established = tokio::time::sleep_until((watch.started + WATCH_ESTABLISHED).into());
            let next = tokio::select! {
                biased;
                next = watch.next() => next,
                // A resumed watch has no event if nothing changed during the failure.
                () = established, if self.has_failed => {
                    self.watch = Some(watch);
                    return Ok(());
                }
            };
            match next {
                Ok(event) => {
                    self.watch = Some(watch);
                    if self.apply(event)? {
                        return Ok(());
                    }
                }
                Err(WatchEnd::Gone) => self.version = None,
                // Resuming from the same version loses nothing. A server that closes every watch
                // immediately counts as failing.
                Err(WatchEnd::Closed) if watch.started.elapsed() >= WATCH_ESTABLISHED => {}
                Err(WatchEnd::Closed) => {
                    return Err(DiscoveryError::InvalidResponse(
                        "the watch closed too early",
                    ));
                }
                Err(WatchEnd::Failed(error)) => return Err(error),
            }
        }
    }

    /// Applies an event; returns whether the endpoints may have changed.
    fn apply(&mut self, event: Event) -> Result<bool, DiscoveryError> {
        match event {
            Event::Changed(slice) => {
                // After an error the slices are listed again.
                let version = slice.version().to_owned();
                self.version = None;
                self.slices.put(slice)?;
                self.version = Some(version);
                Ok(true)
            }
            Event::Deleted(slice) => {
                self.version = Some(slice.version().to_owned());
                self.slices.remove(&slice);
                Ok(true)
            }
            Event::Bookmark(version) => {
                self.version = Some(version);
                Ok(false)
            }
            Event::Gone => {
                self.version = None;
                Ok(false)
            }
            Event::Failed(status) => {
                self.version = None;
                Err(DiscoveryError::Status(status))
            }
        }
    }
}

impl Provider for Kubernetes {
    fn next(&mut self) -> LocalBoxFuture<'_, Result<Vec<Instance>, DiscoveryError>> {
        Box::pin(async move {
            let result = self.wait_for_change().await;
            self.has_failed = result.is_err();
            result.map(|()| self.slices.instances())
        })
    }
}

impl Watch {
    /// Reads one event line. Cancel safe: partial input stays buffered.
    async fn next(&mut self) -> Result<Event, WatchEnd> {
        loop {
            if let Some(end) = memchr::memchr(b'\n', &self.buffer) {
                let line = self.buffer.split_to(end + 1);
                if line.iter().all(u8::is_ascii_whitespace) {
                    continue;
                }
                return Ok(Event::parse(&line)?);
            }
            if self.buffer.len() > LINE_BYTES_MAX {
                return Err(DiscoveryError::InvalidResponse("a line is too long").into());
            }
            match self.frame().await? {
                Some(data) => self.buffer.extend_from_slice(&data),
                None if self.buffer.is_empty() => return Err(WatchEnd::Closed),
                None => {
                    return Err(
                        DiscoveryError::InvalidResponse("the last line is truncated").into(),
                    );
                }
            }
        }
    }

    async fn frame(&mut self) -> Result<Option<Bytes>, DiscoveryError> {
        let body = &mut self.body;
        while let Some(frame) = std::future::poll_fn(|cx| Pin::new(&mut *body).poll_frame(cx)).await
        {
            if let Ok(data) = frame?.into_data() {
                return Ok(Some(data));
            }
        }
        Ok(None)
    }
}

/// The token, read each time: Kubernetes replaces it before it expires.
fn bearer(file: &str) -> Result<HeaderValue, DiscoveryError> {
    let failed = |source| DiscoveryError::File {
        file: file.into(),
        source,
    };
    let mut token = String::new();
    std::fs::File::open(file)
        .and_then(|opened| opened.take(TOKEN_BYTES_MAX).read_to_string(&mut token))
        .map_err(failed)?;
    let value = HeaderValue::from_str(&format!("Bearer {}", token.trim()));
    let mut value = value.map_err(|_invalid| failed(std::io::ErrorKind::InvalidData.into()))?;
    value.set_sensitive(true);
    Ok(value)
}
