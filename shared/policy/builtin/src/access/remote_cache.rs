//! Cache of remote documents: fetched on demand, shared by all workers, read without locking.
//!
//! Each source has at most one fetch in flight, which concurrent requests wait for. A minimum
//! interval between fetches stops requests from overloading the source. The last good value is kept
//! until a fetch replaces it. A new source, as after a deployment, fetches again, and starts from the
//! node's last copy only if that fails.

use std::{fmt, sync::Arc};

use arc_swap::{ArcSwap, ArcSwapOption, Guard};
use bytes::Bytes;
use futures::channel::oneshot;
use http::{
    HeaderValue, Request, Uri,
    header::{ACCEPT, AUTHORIZATION},
};
use parking_lot::Mutex;
use tidegate_policy::{
    CallError, CallOptions, DocumentKey, Outage, OutboundCall, Services,
    budget::{Permit, Resource},
};

/// Minimum interval between fetches after a success.
const REFETCH_INTERVAL_MS: u64 = 10 * 1000;

/// Minimum interval between fetches after a failure.
const RETRY_INTERVAL_MS: u64 = 1000;

/// Maximum age of the copy from which a new source starts.
const LAST_COPY_AGE_MS_MAX: u64 = 24 * 60 * 60 * 1000;

/// Maximum number of request-derived URLs.
const SOURCES_MAX: usize = 32;

/// Parses a response body, or describes why it is invalid.
type Parser<T> = Box<dyn Fn(&[u8]) -> Result<T, String> + Send + Sync>;

/// Finds the URL of a value in the document at another URL.
type Locator = fn(&Uri, &[u8]) -> Result<Uri, String>;

/// How to fetch and parse sources of one kind.
pub(crate) struct FetchSpec<T> {
    /// What is fetched, for the health of the API.
    pub(crate) subject: &'static str,
    pub(crate) options: Arc<CallOptions>,
    /// Value of the `Accept` header.
    pub(crate) accept: &'static str,
    /// Value of the `Authorization` header, if the source requires one.
    pub(crate) authorization: Option<HeaderValue>,
    /// Present if the source's URL has a document that only names the URL of the value.
    pub(crate) locate: Option<Locator>,
    pub(crate) read: Parser<T>,
}

/// A fetched value and its fetch time.
pub(crate) struct Fetched<T> {
    pub(crate) value: T,
    fetched_ms: u64,
    _memory: Permit,
}

impl<T> Fetched<T> {
    pub(crate) fn is_older_than(&self, age_ms: u64, now_ms: u64) -> bool {
        now_ms.saturating_sub(self.fetched_ms) > age_ms
    }
}

/// One URL and its latest value.
pub(crate) struct Source<T> {
    url: Uri,
    spec: Arc<FetchSpec<T>>,
    /// Whether a request has supplied the URL.
    is_derived: bool,
    latest: ArcSwapOption<Fetched<T>>,
    state: Mutex<FetchState>,
}

/// State of the in-flight fetch and of the previous one.
#[derive(Default)]
struct FetchState {
    waiters: Option<Vec<oneshot::Sender<()>>>,
    started_ms: Option<u64>,
    has_failed: bool,
    cause: Option<String>,
    /// Present from a failed fetch until a successful one.
    outage: Option<Outage>,
}

enum FetchAction {
    Fetch(oneshot::Receiver<()>),
    Wait(oneshot::Receiver<()>),
    TooEarly,
}

impl<T: Send + Sync + 'static> Source<T> {
    pub(crate) fn new(url: Uri, spec: &Arc<FetchSpec<T>>) -> Self {
        Self {
            url,
            spec: Arc::clone(spec),
            is_derived: false,
            latest: ArcSwapOption::empty(),
            state: Mutex::default(),
        }
    }

    pub(crate) fn latest(&self) -> Guard<Option<Arc<Fetched<T>>>> {
        self.latest.load()
    }

    /// Why the last call failed, for the log.
    pub(crate) fn cause(&self) -> Option<String> {
        self.state.lock().cause.clone()
    }

    /// Whether the source has never returned a value and has not been fetched recently.
    fn is_evictable(&self, now_ms: u64) -> bool {
        let state = self.state.lock();
        let is_idle = state
            .started_ms
            .is_some_and(|started| now_ms.saturating_sub(started) >= REFETCH_INTERVAL_MS);
        is_idle && state.waiters.is_none() && self.latest.load().is_none()
    }

    /// Fetches the source or waits for the in-flight fetch. Returns immediately if the minimum
    /// interval has not elapsed.
    pub(crate) async fn refresh(self: &Arc<Self>, services: &Services) {
        let done = match self.next_action(services.time_and_random.now_ms()) {
            FetchAction::TooEarly => return,
            FetchAction::Wait(done) => done,
            FetchAction::Fetch(done) => {
                // Use a separate task, so that a disconnecting client does not cancel the fetch for
                // other waiters.
                if services.spawn(self.fetch(services)).is_err() {
                    self.fetch(services).await;
                }
                done
            }
        };
        // The caller rereads the source whether the fetch finished or was cancelled.
        let _: Result<(), oneshot::Canceled> = done.await;
    }

    /// Starts a background fetch, unless one is in flight or the minimum interval has not elapsed.
    pub(crate) fn refresh_in_background(self: &Arc<Self>, services: &Services) {
        // The API's share of tasks does not apply: shadowed requests must not delay a revocation, and a source has one fetch at most.
        if let FetchAction::Fetch(_) = self.next_action(services.time_and_random.now_ms())
            && services
                .tasks
                .spawn(Box::pin(self.fetch(services)))
                .is_err()
        {
            drop(FetchGuard(Arc::clone(self)));
        }
    }

    fn fetch(self: &Arc<Self>, services: &Services) -> impl Future<Output = ()> + 'static {
        let (source, services) = (Arc::clone(self), services.clone());
        async move {
            let _guard = FetchGuard(Arc::clone(&source));
            match source.download(&services).await {
                Ok(fetched) => {
                    source.latest.store(Some(Arc::new(fetched)));
                    let mut state = source.state.lock();
                    state.has_failed = false;
                    state.outage = None;
                }
                Err(cause) => {
                    if source.latest.load().is_none() {
                        source
                            .latest
                            .store(source.last_copy(&services).map(Arc::new));
                    }
                    let mut state = source.state.lock();
                    // A client may have chosen a derived URL.
                    if !source.is_derived {
                        let message = format!("cannot fetch {}: {cause}", source.spec.subject);
                        state.outage = Some(services.report_outage(message));
                    }
                    state.cause = Some(cause);
                }
            }
        }
    }

    fn document_key(&self) -> DocumentKey {
        DocumentKey {
            url: self.url.clone(),
            accept: self.spec.accept,
            authorization: self.spec.authorization.clone(),
            is_indirect: self.spec.locate.is_some(),
            options: Arc::clone(&self.spec.options),
        }
    }

    /// Returns what an earlier source has fetched with the same settings.
    fn last_copy(&self, services: &Services) -> Option<Fetched<T>> {
        let copy = services.last_documents.get(&self.document_key())?;
        let age_ms = services
            .time_and_random
            .now_ms()
            .saturating_sub(copy.fetched_ms);
        if age_ms > LAST_COPY_AGE_MS_MAX {
            return None;
        }
        let value = (self.spec.read)(&copy.content).ok()?;
        self.charged(value, copy.content.len(), copy.fetched_ms, services)
            .ok()
    }

    async fn get(&self, url: Uri, services: &Services) -> Result<Bytes, String> {
        let FetchSpec {
            options,
            accept,
            authorization,
            ..
        } = &*self.spec;
        let mut request = Request::new(Bytes::new());
        *request.uri_mut() = url;
        let headers = request.headers_mut();
        headers.insert(ACCEPT, HeaderValue::from_static(accept));
        if let Some(authorization) = authorization {
            headers.insert(AUTHORIZATION, authorization.clone());
        }
        let options = Arc::clone(options);
        let call = OutboundCall { request, options };
        let response = match services.http.send(call.clone()).await {
            // The API's own traffic must not keep it from learning of a revocation.
            Err(CallError::Overloaded(_)) => services.for_api("").http.send(call).await,
            response => response,
        };
        let response = response.map_err(|error| error.to_string())?;
        if !response.status().is_success() {
            return Err(format!("status {}", response.status()));
        }
        Ok(response.into_body())
    }

    async fn download(&self, services: &Services) -> Result<Fetched<T>, String> {
        let mut content = self.get(self.url.clone(), services).await;
        if let Some(locate) = self.spec.locate {
            let document = content.map_err(|cause| format!("{}: {cause}", self.url))?;
            let url = locate(&self.url, &document)?;
            let named = self.get(url.clone(), services).await;
            content = named.map_err(|cause| format!("{url}: {cause}"));
        }
        let content = content?;
        let now_ms = services.time_and_random.now_ms();
        let value = (self.spec.read)(&content)?;
        services
            .last_documents
            .insert(self.document_key(), &content, now_ms);
        self.charged(value, content.len(), now_ms, services)
    }

    /// Counts a value against the API's share of memory.
    fn charged(
        &self,
        value: T,
        bytes: usize,
        fetched_ms: u64,
        services: &Services,
    ) -> Result<Fetched<T>, String> {
        // Only a further URL can be rejected. An update may withdraw a key or a certificate.
        let memory = if self.is_derived && self.latest.load().is_none() {
            let acquired = services
                .budgets
                .acquire_cache_memory(&services.shares, bytes);
            acquired.map_err(|shed| shed.to_string())?
        } else {
            services.shares.charge(Resource::CacheMemory, bytes)
        };
        Ok(Fetched {
            value,
            fetched_ms,
            _memory: memory,
        })
    }

    fn next_action(&self, now_ms: u64) -> FetchAction {
        let mut state = self.state.lock();
        let (sender, receiver) = oneshot::channel();
        if let Some(waiters) = &mut state.waiters {
            waiters.push(sender);
            return FetchAction::Wait(receiver);
        }
        let interval = if state.has_failed {
            RETRY_INTERVAL_MS
        } else {
            REFETCH_INTERVAL_MS
        };
        if state
            .started_ms
            .is_some_and(|started| now_ms.saturating_sub(started) < interval)
        {
            return FetchAction::TooEarly;
        }
        state.waiters = Some(vec![sender]);
        state.started_ms = Some(now_ms);
        // Assume failure until it succeeds, so that a cancelled fetch counts as failed.
        state.has_failed = true;
        state.cause = None;
        FetchAction::Fetch(receiver)
    }
}

impl<T> fmt::Debug for Source<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Source")
            .field("url", &self.url)
            .finish_non_exhaustive()
    }
}

/// Wakes all waiters when the fetch finishes or is cancelled.
struct FetchGuard<T>(Arc<Source<T>>);

impl<T> Drop for FetchGuard<T> {
    fn drop(&mut self) {
        let waiters = self.0.state.lock().waiters.take();
        for sender in waiters.into_iter().flatten() {
            // The waiter may have been dropped.
            let _: Result<(), ()> = sender.send(());
        }
    }
}

/// Sources whose URLs are derived from requests.
pub(crate) struct Sources<T> {
    spec: Arc<FetchSpec<T>>,
    entries: ArcSwap<Vec<Arc<Source<T>>>>,
}

impl<T: Send + Sync + 'static> Sources<T> {
    pub(crate) fn new(spec: Arc<FetchSpec<T>>) -> Self {
        Self {
            spec,
            entries: ArcSwap::default(),
        }
    }

    /// Returns the source for a URL, or `None` if the table is full.
    pub(crate) fn get_or_insert(&self, url: &Uri, now_ms: u64) -> Option<Arc<Source<T>>> {
        let find = |sources: &[Arc<Source<T>>]| {
            let found = sources.iter().find(|source| source.url == *url);
            found.cloned()
        };
        if let Some(source) = find(&self.entries.load()) {
            return Some(source);
        }
        let new = Arc::new(Source {
            is_derived: true,
            ..Source::new(url.clone(), &self.spec)
        });
        self.entries.rcu(|sources| {
            let mut sources = Vec::clone(sources);
            if find(&sources).is_some() {
                return sources;
            }
            // A bogus client-supplied URL must not occupy a slot forever.
            if sources.len() >= SOURCES_MAX
                && let Some(index) = sources
                    .iter()
                    .position(|source| source.is_evictable(now_ms))
            {
                sources.remove(index);
            }
            if sources.len() < SOURCES_MAX {
                sources.push(Arc::clone(&new));
            }
            sources
        });
        find(&self.entries.load())
    }
}

/// Parses an absolute HTTP or HTTPS URL.
pub(crate) fn parse_http_url(text: &str) -> Option<Uri> {
    let url: Uri = text.trim().parse().ok()?;
    let is_http = matches!(url.scheme_str(), Some("http" | "https"));
    (is_http && url.host().is_some()).then_some(url)
}

#[cfg(test)]
mod tests {
    use futures::executor::block_on;
    use tidegate_policy::budget::Budgets;

    use super::*;
    use crate::testing::{fakes::FakeHttp, services};

    fn spec() -> Arc<FetchSpec<()>> {
        Arc::new(FetchSpec {
            subject: "a document",
            options: Arc::default(),
            accept: "application/json",
            authorization: None,
            locate: None,
            read: Box::new(|_content| Ok(())),
        })
    }

    #[test]
    fn a_configured_source_is_reported_while_it_fails() {
        let services = services();
        let url = Uri::from_static("https://id.test/");
        let derived = Sources::new(spec()).get_or_insert(&url, 0).unwrap();
        block_on(derived.refresh(&services));
        assert_eq!(services.outages.current(), []);

        let source = Arc::new(Source::new(url, &spec()));
        block_on(source.refresh(&services));
        let reported = services.outages.current();
        assert!(
            reported[0].message.starts_with("cannot fetch a document: "),
            "{reported:?}"
        );
        drop(source);
        assert_eq!(services.outages.current(), []);
    }

    #[test]
    fn evicts_idle_failed_sources() {
        let services = services();
        let now_ms = services.time_and_random.now_ms();
        let sources: Sources<()> = Sources::new(spec());
        let get_or_insert = |number: usize, now_ms| {
            let url: Uri = format!("https://{number}.test/").parse().unwrap();
            sources.get_or_insert(&url, now_ms)
        };
        for number in 0..SOURCES_MAX {
            block_on(get_or_insert(number, now_ms).unwrap().refresh(&services));
        }
        assert!(get_or_insert(99, now_ms).is_none());
        assert!(get_or_insert(99, now_ms + REFETCH_INTERVAL_MS).is_some());
    }

    #[test]
    fn a_full_share_of_memory_rejects_only_further_urls() {
        let mut services = services();
        services.budgets = Budgets::with_total(Resource::CacheMemory, 1000);
        services.http = FakeHttp::responding(200, &[], &"x".repeat(300));
        let services = services.for_api("shop");
        let sources: Sources<()> = Sources::new(spec());
        let [first, _, third] =
            ["https://a.test/", "https://b.test/", "https://c.test/"].map(|url| {
                let source = sources.get_or_insert(&Uri::from_static(url), 0).unwrap();
                block_on(source.refresh(&services));
                source
            });
        assert_eq!(services.shares.held(Resource::CacheMemory), 600);
        assert!(third.cause().unwrap().contains("cache_memory"));
        assert!(block_on(first.download(&services)).is_ok());
    }
}
