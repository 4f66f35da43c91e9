//! Invalidates the responses of a path after a write. Source: RFC 9111 §4.4.
//!
//! A path has many entries, and a cache cannot list them. So one more entry holds the path's *generation*, and a response is served
//! only while that is the one under which it was fetched. A write removes that entry. If the cache loses it, the effect is the same.

use std::iter;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::header::{CONTENT_LOCATION, LOCATION};
use serde::{Deserialize, Serialize};
use tidegate_policy::{
    BoxFuture, Cache, Exchange, ExchangeRequest, Failure, Interceptor, Invocation, ResourceError,
    Services,
};
use url::Url;

use super::key::generation_key;

/// A generation lasts this many times as long as a response, because its end also ends the responses that are still fresh.
const LIFETIMES: u32 = 10;

/// A random number for the time between two writes to a path.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Generation([u8; 8]);

/// One path in one cache, with any query.
#[derive(Debug)]
pub(super) struct CachedPath {
    pub(super) cache: Arc<dyn Cache>,
    /// The key of its generation.
    pub(super) key: String,
}

impl CachedPath {
    pub(super) async fn generation(
        &self,
        services: &Services,
    ) -> Result<Option<Generation>, ResourceError> {
        let value = self.cache.get(&self.key, services).await?;
        Ok(value
            .and_then(|value| <[u8; 8]>::try_from(&value[..]).ok())
            .map(Generation))
    }

    /// Begins a generation for responses with this time to live. Call it before the endpoint, so that a write during that call
    /// invalidates its response.
    pub(super) async fn begin_generation(
        &self,
        time_to_live: Duration,
        services: &Services,
    ) -> Option<Generation> {
        let mut random = [0; 8];
        aws_lc_rs::rand::fill(&mut random).ok()?;
        let value = Bytes::copy_from_slice(&random);
        let lifetime = time_to_live.saturating_mul(LIFETIMES);
        let stored = self
            .cache
            .put(&self.key, value, Some(lifetime), services)
            .await;
        stored
            .inspect_err(|error| tracing::debug!(%error, "cannot store the response in the cache"))
            .ok()?;
        Some(Generation(random))
    }
}

/// Invalidates the path of a write and those that its response names, before its client gets the response.
#[derive(Debug)]
pub(super) struct Invalidation(pub(super) CachedPath);

impl Interceptor for Invalidation {
    fn around<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
        inner: &'a mut dyn Invocation,
    ) -> BoxFuture<'a, Result<(), Box<Failure>>> {
        Box::pin(async move {
            inner.call(exchange).await?;
            let status = exchange.response.status;
            if !status.is_success() && !status.is_redirection() {
                return Ok(());
            }
            let mut keys = vec![self.0.key.clone()];
            for name in [LOCATION, CONTENT_LOCATION] {
                if let Some(written) = exchange.response.headers.find_text(&name) {
                    let mapped = inner.client_url(exchange, written);
                    let path = own_path(mapped.as_deref().unwrap_or(written), &exchange.request);
                    keys.extend(path.map(|path| generation_key(exchange, &path)));
                }
            }
            keys.dedup();
            for key in keys {
                if let Err(error) = self.0.cache.evict(&key, services).await {
                    tracing::debug!(%error, "cannot invalidate a path in the cache");
                }
            }
            Ok(())
        })
    }
}

/// Returns the path of a URL in the response to `request`, unless it leads to another host.
fn own_path(url: &str, request: &ExchangeRequest) -> Option<String> {
    let requested = |host| Url::parse(&format!("http://{host}{}", request.path.raw())).ok();
    let sent = requested(request.host())?;
    let named = sent.join(url).ok()?;
    let forwarded = request.headers.forwarded_host().and_then(requested);
    let mut own = iter::once(sent).chain(forwarded);
    own.any(|own| own.host() == named.host())
        .then(|| named.path().to_owned())
}
