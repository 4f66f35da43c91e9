//! What requests need from behind a URL: fetched when it is needed, shared by all workers, read without a lock.
//!
//! One call is under way at a time for a source, whoever needs it waits for that one. Between two calls there is a
//! pause, so that requests cannot keep a source busy. What it gave last stays until it gives something else.

use std::fmt;
use std::sync::Arc;

use arc_swap::{ArcSwap, ArcSwapOption, Guard};
use bytes::Bytes;
use futures::channel::oneshot;
use http::header::{ACCEPT, AUTHORIZATION};
use http::{HeaderValue, Request, Uri};
use parking_lot::Mutex;
use tidegate_policy::{CallOptions, OutboundCall, Services};

/// Least time between two calls when the first one succeeded.
const PAUSE_MS: u64 = 10 * 1000;

/// Least time between two calls when the first one failed.
const PAUSE_AFTER_FAILURE_MS: u64 = 1000;

/// Most URLs that requests may lead to.
const SOURCES_MAX: usize = 32;

/// Makes a value of an answer, or says what is wrong with it.
type Reader<T> = Box<dyn Fn(&[u8]) -> Result<T, String> + Send + Sync>;

/// How sources of one kind are asked and read.
pub(crate) struct Recipe<T> {
    pub(crate) options: Arc<CallOptions>,
    /// Media types that are asked for.
    pub(crate) accept: &'static str,
    /// Value of `Authorization`, if the source wants one.
    pub(crate) authorization: Option<HeaderValue>,
    pub(crate) read: Reader<T>,
}

/// What a source gave.
pub(crate) struct Fetched<T> {
    pub(crate) value: T,
    fetched_ms: u64,
}

impl<T> Fetched<T> {
    pub(crate) fn is_older(&self, than_ms: u64, now_ms: u64) -> bool {
        now_ms.saturating_sub(self.fetched_ms) > than_ms
    }
}

/// One URL with what it gave last.
pub(crate) struct Source<T> {
    url: Uri,
    recipe: Arc<Recipe<T>>,
    latest: ArcSwapOption<Fetched<T>>,
    flight: Mutex<Flight>,
}

/// The call under way, and when the last one began.
#[derive(Default)]
struct Flight {
    waiting: Option<Vec<oneshot::Sender<()>>>,
    begun_ms: Option<u64>,
    has_failed: bool,
    cause: Option<String>,
}

enum Turn {
    Fetch(oneshot::Receiver<()>),
    Wait(oneshot::Receiver<()>),
    TooEarly,
}

impl<T: Send + Sync + 'static> Source<T> {
    pub(crate) fn new(url: Uri, recipe: &Arc<Recipe<T>>) -> Self {
        Self {
            url,
            recipe: Arc::clone(recipe),
            latest: ArcSwapOption::empty(),
            flight: Mutex::default(),
        }
    }

    pub(crate) fn latest(&self) -> Guard<Option<Arc<Fetched<T>>>> {
        self.latest.load()
    }

    /// Why the last call failed, for the log.
    pub(crate) fn cause(&self) -> Option<String> {
        self.flight.lock().cause.clone()
    }

    /// Whether it never gave anything, and nobody asked it for a while.
    fn is_vain(&self, now_ms: u64) -> bool {
        let flight = self.flight.lock();
        let is_quiet = flight
            .begun_ms
            .is_some_and(|begun| now_ms.saturating_sub(begun) >= PAUSE_MS);
        is_quiet && flight.waiting.is_none() && self.latest.load().is_none()
    }

    /// Asks the source, or waits for whoever is asking it. Returns at once if it is too early to ask again.
    pub(crate) async fn refresh(self: &Arc<Self>, services: &Services) {
        let arrival = match self.arrive(services.ambient.now_ms()) {
            Turn::TooEarly => return,
            Turn::Wait(arrival) => arrival,
            Turn::Fetch(arrival) => {
                // In a task of its own: clients that leave do not end it for those who wait.
                if services
                    .tasks
                    .spawn(Box::pin(self.fetch(services)))
                    .is_err()
                {
                    self.fetch(services).await;
                }
                arrival
            }
        };
        // Cancelled or done, the source is looked at again.
        let _: Result<(), oneshot::Canceled> = arrival.await;
    }

    /// Asks the source beside the exchange, unless it is being asked or too early.
    pub(crate) fn refresh_beside(self: &Arc<Self>, services: &Services) {
        if let Turn::Fetch(_) = self.arrive(services.ambient.now_ms())
            && services
                .tasks
                .spawn(Box::pin(self.fetch(services)))
                .is_err()
        {
            drop(Landing(Arc::clone(self)));
        }
    }

    fn fetch(self: &Arc<Self>, services: &Services) -> impl Future<Output = ()> + 'static {
        let (source, services) = (Arc::clone(self), services.clone());
        async move {
            let _landing = Landing(Arc::clone(&source));
            match source.download(&services).await {
                Ok(value) => {
                    let fetched_ms = services.ambient.now_ms();
                    let fetched = Fetched { value, fetched_ms };
                    source.latest.store(Some(Arc::new(fetched)));
                    source.flight.lock().has_failed = false;
                }
                Err(cause) => source.flight.lock().cause = Some(cause),
            }
        }
    }

    async fn download(&self, services: &Services) -> Result<T, String> {
        let Recipe {
            options,
            accept,
            authorization,
            read,
        } = &*self.recipe;
        let mut request = Request::new(Bytes::new());
        *request.uri_mut() = self.url.clone();
        let headers = request.headers_mut();
        headers.insert(ACCEPT, HeaderValue::from_static(accept));
        if let Some(authorization) = authorization {
            headers.insert(AUTHORIZATION, authorization.clone());
        }
        let options = Arc::clone(options);
        let answer = services.http.send(OutboundCall { request, options }).await;
        let answer = answer.map_err(|error| error.to_string())?;
        if !answer.status().is_success() {
            return Err(format!("status {}", answer.status()));
        }
        read(answer.body())
    }

    fn arrive(&self, now_ms: u64) -> Turn {
        let mut flight = self.flight.lock();
        let (sender, receiver) = oneshot::channel();
        if let Some(waiting) = &mut flight.waiting {
            waiting.push(sender);
            return Turn::Wait(receiver);
        }
        let pause = if flight.has_failed {
            PAUSE_AFTER_FAILURE_MS
        } else {
            PAUSE_MS
        };
        if flight
            .begun_ms
            .is_some_and(|begun| now_ms.saturating_sub(begun) < pause)
        {
            return Turn::TooEarly;
        }
        flight.waiting = Some(vec![sender]);
        flight.begun_ms = Some(now_ms);
        // Until it succeeds: a call that is cut off has failed too.
        flight.has_failed = true;
        flight.cause = None;
        Turn::Fetch(receiver)
    }
}

impl<T> fmt::Debug for Source<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Source")
            .field("url", &self.url)
            .finish_non_exhaustive()
    }
}

/// Wakes whoever waits when the call is over, however it ended.
struct Landing<T>(Arc<Source<T>>);

impl<T> Drop for Landing<T> {
    fn drop(&mut self) {
        let waiting = self.0.flight.lock().waiting.take();
        for sender in waiting.into_iter().flatten() {
            // Whoever left needs no answer.
            let _: Result<(), ()> = sender.send(());
        }
    }
}

/// Sources whose URLs only requests tell.
pub(crate) struct Sources<T> {
    recipe: Arc<Recipe<T>>,
    known: ArcSwap<Vec<Arc<Source<T>>>>,
}

impl<T: Send + Sync + 'static> Sources<T> {
    pub(crate) fn new(recipe: Arc<Recipe<T>>) -> Self {
        Self {
            recipe,
            known: ArcSwap::default(),
        }
    }

    /// The source behind a URL; `None` if there are too many others.
    pub(crate) fn at(&self, url: &Uri, now_ms: u64) -> Option<Arc<Source<T>>> {
        let find = |sources: &[Arc<Source<T>>]| {
            let found = sources.iter().find(|source| source.url == *url);
            found.cloned()
        };
        if let Some(source) = find(&self.known.load()) {
            return Some(source);
        }
        let new = Arc::new(Source::new(url.clone(), &self.recipe));
        self.known.rcu(|sources| {
            let mut sources = Vec::clone(sources);
            if find(&sources).is_some() {
                return sources;
            }
            // A URL that a client invented must not keep the room for ever.
            if sources.len() >= SOURCES_MAX
                && let Some(place) = sources.iter().position(|source| source.is_vain(now_ms))
            {
                sources.remove(place);
            }
            if sources.len() < SOURCES_MAX {
                sources.push(Arc::clone(&new));
            }
            sources
        });
        find(&self.known.load())
    }
}

/// Reads an absolute URL that can be asked.
pub(crate) fn absolute(text: &str) -> Option<Uri> {
    let url: Uri = text.trim().parse().ok()?;
    let is_http = matches!(url.scheme_str(), Some("http" | "https"));
    (is_http && url.host().is_some()).then_some(url)
}

#[cfg(test)]
mod tests {
    use futures::executor::block_on;

    use super::*;
    use crate::testing::services;

    #[test]
    fn urls_that_lead_nowhere_make_room_after_a_while() {
        let services = services();
        let now_ms = services.ambient.now_ms();
        let sources: Sources<()> = Sources::new(Arc::new(Recipe {
            options: Arc::default(),
            accept: "application/json",
            authorization: None,
            read: Box::new(|_content| Ok(())),
        }));
        let at = |number: usize, now_ms| {
            let url: Uri = format!("https://{number}.test/").parse().unwrap();
            sources.at(&url, now_ms)
        };
        for number in 0..SOURCES_MAX {
            block_on(at(number, now_ms).unwrap().refresh(&services));
        }
        assert!(at(99, now_ms).is_none());
        assert!(at(99, now_ms + PAUSE_MS).is_some());
    }
}
