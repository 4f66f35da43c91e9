//! Serves a request from the cache, or stores the upstream response.

use std::sync::{Arc, Once};
use std::time::Duration;

use bytes::Bytes;
use futures::{FutureExt as _, future::join};
use http::header::{AGE, CONTENT_LENGTH, SET_COOKIE};
use http::{HeaderMap, StatusCode};
use tidegate_expression::Condition;
use tidegate_policy::{
    BodyReceiver, BoxFuture, Cache as CacheResource, CostEstimate, Exchange, Failure, Headers,
    Interceptor, Invocation, Services,
};

use super::conditional::{apply_preconditions, needs_endpoint};
use super::freshness::{Freshness, forbids_storing, freshness, is_public, stated_age};
use super::invalidation::{CachedPath, Generation};
use super::key::{Key, SentKey, hashed};
use super::protocols::{cacheable_model, is_stored_route, is_unfit_for_reuse};
use super::stored::{self, CachedResponse, Metadata};
use super::variant::{Variant, variant};
use crate::support::variables::Variable;

/// Statuses of responses to range and conditional requests, which no other client can use.
const UNCACHEABLE_STATUSES: [StatusCode; 4] = [
    StatusCode::PARTIAL_CONTENT,
    StatusCode::NOT_MODIFIED,
    StatusCode::PRECONDITION_FAILED,
    StatusCode::RANGE_NOT_SATISFIABLE,
];

/// Which responses are cached and for how long.
#[derive(Debug)]
pub(super) struct CacheRules {
    pub(super) condition: Option<Condition>,
    pub(super) time_to_live: Duration,
    pub(super) honours_cache_headers: bool,
    /// Clients can cause this warning, so each deployment logs it once.
    pub(super) late_failure_warning: Once,
}

/// Cache lookup for one exchange.
#[derive(Debug)]
pub(super) struct Lookup {
    pub(super) path: CachedPath,
    pub(super) key: Key,
    pub(super) is_model_call: bool,
    /// Whether the request is cached only if its body is buffered.
    pub(super) may_have_body: bool,
    pub(super) is_refresh: bool,
    pub(super) rules: Arc<CacheRules>,
}

impl Interceptor for Lookup {
    fn reads_response(&self) -> bool {
        true
    }

    // This makes the edge buffer a short body, which is part of the key.
    fn repeats_request(&self) -> bool {
        self.may_have_body
    }

    fn around<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
        inner: &'a mut dyn Invocation,
    ) -> BoxFuture<'a, Result<(), Box<Failure>>> {
        Box::pin(async move {
            if is_stored_route(exchange) {
                return inner.call(exchange).await;
            }
            let Some(sent) = self.sent_key(exchange, services).await else {
                return inner.call(exchange).await;
            };
            let key = self
                .key
                .complete(exchange, inner.split_group(exchange).as_deref(), &sent);
            // Together, so that a hit waits for a remote cache once.
            let finding = self.find_for_caller(&key, exchange, services);
            let (generation, stored) = join(self.path.generation(services), finding).await;
            let generation = match generation {
                Ok(Some(current)) => match stored {
                    Some(stored) if stored.metadata.generation == current => {
                        serve(stored, exchange);
                        return Ok(());
                    }
                    _ => Some(current),
                },
                Ok(None) => {
                    self.path
                        .begin_generation(self.rules.time_to_live, services)
                        .await
                }
                Err(error) => {
                    tracing::debug!(%error, "cache lookup failed");
                    None
                }
            };
            let Some(generation) = generation else {
                return inner.call(exchange).await;
            };
            // Headers set by request steps are not the endpoint's and must not be cached.
            let mut step_headers = std::mem::take(&mut exchange.response.headers);
            let result = inner.call(exchange).await;
            let result = match result {
                Ok(()) => {
                    self.store(&sent, generation, exchange, services, inner)
                        .await
                }
                Err(failure) => Err(failure),
            };
            step_headers.keep_stricter_limits(&mut exchange.response.headers);
            append_headers(&mut exchange.response.headers, step_headers.into_map());
            result
        })
    }
}

impl Lookup {
    /// Returns `None` if the body keeps the request out of the cache, still streams, or the edge is too busy to read it.
    async fn sent_key(&self, exchange: &Exchange, services: &Services) -> Option<SentKey> {
        let model = if self.is_model_call {
            Some(cacheable_model(exchange, services).await?)
        } else {
            None
        };
        let body = match exchange.request.content.bytes() {
            Some(body) if !body.is_empty() => {
                let effort = CostEstimate::for_bytes(body.len());
                let hashing = services.run_or_offload(effort, body, |body| hashed(body));
                Some(hashing.await.ok()?)
            }
            None if self.may_have_body => return None,
            Some(_) | None => None,
        };
        Some(SentKey {
            model,
            body,
            of_steps: self.key.of_steps(exchange),
        })
    }

    /// Returns the response under `key`, or beside it, that fits the request's headers.
    async fn find(
        &self,
        key: &str,
        request: &Headers,
        services: &Services,
    ) -> Option<CachedResponse> {
        let first = get(&*self.path.cache, key, services).await?;
        let selected = variant(&first.headers, request)?;
        if selected == first.metadata.variant {
            return Some(first);
        }
        let other = get(&*self.path.cache, &selected.key_beside(key)?, services).await?;
        (variant(&other.headers, request)? == other.metadata.variant).then_some(other)
    }

    /// Returns the response that the caller may get, of any generation.
    async fn find_for_caller(
        &self,
        key: &str,
        exchange: &Exchange,
        services: &Services,
    ) -> Option<CachedResponse> {
        if self.is_refresh || needs_endpoint(&exchange.request) {
            return None;
        }
        let request = &exchange.request.headers;
        let shared = self.find(key, request, services).await;
        // The page for anonymous clients may not be that of this session.
        if let Some(own) = self.key.of_session(key)
            && !shared
                .as_ref()
                .is_some_and(|shared| is_public(&shared.headers))
        {
            return self.find(&own, request, services).await;
        }
        shared
    }

    /// Stores the endpoint's response if it is cacheable.
    async fn store(
        &self,
        sent: &SentKey,
        generation: Generation,
        exchange: &mut Exchange,
        services: &Services,
        inner: &mut dyn Invocation,
    ) -> Result<(), Box<Failure>> {
        let Some(time_to_live) = self.rules.time_to_live(exchange) else {
            return Ok(());
        };
        // After a failover, another group has responded than the one that was looked up.
        let shared = self
            .key
            .complete(exchange, inner.split_group(exchange).as_deref(), sent);
        let own = self.key.of_session(&shared);
        let entry = Entry {
            cache: Arc::clone(&self.path.cache),
            key: own
                .filter(|_| !is_public(&exchange.response.headers))
                .unwrap_or(shared),
            generation,
            time_to_live,
            rules: Arc::clone(&self.rules),
        };
        let response = &exchange.response;
        // A body of unknown length may be too long to hold, or never end.
        let is_bounded =
            response.content.bytes().is_some() || response.headers.find(&CONTENT_LENGTH).is_some();
        if is_bounded {
            inner.read_response(exchange).await?;
        }
        // A condition may select an error status, but cannot see a failure behind a successful one.
        if exchange.response.status.is_success() && inner.has_failed(exchange, None) == Some(true) {
            return Ok(());
        }
        if is_bounded {
            entry.put(exchange, services).await;
            let checked = exchange.take_condition_failure();
            checked.inspect_err(|_| inner.discard_response(exchange))?;
        } else {
            inner.copy_response(
                stored::BODY_BYTES_MAX,
                entry.put_later(exchange.clone(), services.clone()),
            );
        }
        Ok(())
    }
}

/// Makes `stored` the response of the exchange.
fn serve(mut stored: CachedResponse, exchange: &mut Exchange) {
    let age_ms = exchange
        .request
        .timestamp_ms
        .saturating_sub(stored.metadata.generated_ms);
    stored.headers.insert(AGE, (age_ms / 1000).into());
    apply_preconditions(&exchange.request, &mut stored);
    let response = &mut exchange.response;
    response.status = stored.status;
    let step_headers = std::mem::replace(&mut response.headers, stored.headers.into());
    append_headers(&mut response.headers, step_headers.into_map());
    // A 304 has no body, and the response to a HEAD has only its length.
    if !stored.body.is_empty() {
        response.content.set(stored.body);
    }
}

/// Where a response with a cacheable head is stored.
struct Entry {
    cache: Arc<dyn CacheResource>,
    key: String,
    generation: Generation,
    time_to_live: Duration,
    rules: Arc<CacheRules>,
}

impl Entry {
    /// Stores the response when its body has passed.
    fn put_later(self, mut exchange: Exchange, services: Services) -> BodyReceiver {
        Box::new(move |body| {
            exchange.response.content.set(body);
            let spawner = services.clone();
            let mut storing = Box::pin(async move {
                // The original of this copy reports the earlier ones.
                exchange.take_failed_conditions();
                self.put(&mut exchange, &services).await;
                self.rules.log_late_failure(&mut exchange);
            });
            // A cache in memory does not wait, and so has the entry before the client can ask again.
            if storing.as_mut().now_or_never().is_none() && spawner.spawn(storing).is_err() {
                tracing::debug!("too many background tasks to store the response in the cache");
            }
        })
    }

    /// Stores the exchange's response, unless its body forbids that.
    async fn put(&self, exchange: &mut Exchange, services: &Services) {
        if is_unfit_for_reuse(exchange, services).await {
            return;
        }
        if let Some(condition) = &self.rules.condition {
            let length = exchange.response.content.bytes().map_or(0, Bytes::len);
            let effort = exchange
                .effort(condition.needs())
                .max(CostEstimate::for_bytes(length));
            let evaluating =
                exchange.run_or_offload(services, effort, condition, |condition, exchange| {
                    holds_for_response(condition, exchange)
                });
            // An overloaded edge does not cache the response.
            if !evaluating.await.unwrap_or(false) {
                return;
            }
        }
        let Some(value) = encode(exchange, self.generation) else {
            return;
        };
        let beside = self.key_beside(exchange, services).await;
        let key = beside.as_ref().unwrap_or(&self.key);
        let storing = self
            .cache
            .put(key, value, Some(self.time_to_live), services);
        if let Err(error) = storing.await {
            tracing::debug!(%error, "cannot store the response in the cache");
        }
    }

    /// Returns where the response belongs if another variant of it has the entry's key.
    async fn key_beside(&self, exchange: &Exchange, services: &Services) -> Option<String> {
        let request = &exchange.request.headers;
        if variant(&exchange.response.headers, request)? == Variant::Any {
            return None;
        }
        let first = get(&*self.cache, &self.key, services).await?;
        let selected = variant(&first.headers, request)?;
        if selected == first.metadata.variant {
            return None;
        }
        selected.key_beside(&self.key)
    }
}

/// Reads an entry. A cache that fails has none.
async fn get(cache: &dyn CacheResource, key: &str, services: &Services) -> Option<CachedResponse> {
    let found = cache.get(key, services).await;
    let found = found.inspect_err(|error| tracing::debug!(%error, "cache lookup failed"));
    stored::decode(&found.ok()??)
}

impl CacheRules {
    /// Logs a condition that has failed too late for the response and its access log.
    fn log_late_failure(&self, exchange: &mut Exchange) {
        if let Some(failed) = exchange.take_failed_conditions()
            && let Some((_, error)) = failed.listed.first()
        {
            self.late_failure_warning.call_once(|| {
                tracing::warn!(
                    error = %error.redacted(),
                    tidegate.api.id = exchange.api.id.as_str(),
                    "a response of unknown length is not cached, because responseCondition cannot be evaluated"
                );
            });
        }
    }

    /// Returns the TTL that the response head allows, or `None` if it is not cacheable.
    fn time_to_live(&self, exchange: &Exchange) -> Option<Duration> {
        let response = &exchange.response;
        if self.condition.is_none() && !response.status.is_success()
            || response.status.is_informational()
            || response.is_stream()
            || UNCACHEABLE_STATUSES.contains(&response.status)
            || is_too_long(&response.headers)
            || response.headers.contains_key(SET_COOKIE)
        {
            return None;
        }
        // A client that polls a job would never see it end.
        let is_pending = self.condition.is_none() && response.status == StatusCode::ACCEPTED;
        let default = (!is_pending).then_some(self.time_to_live);
        if !self.honours_cache_headers {
            return default;
        }
        if forbids_storing(&exchange.request.headers) {
            return None;
        }
        match freshness(&response.headers, exchange.request.timestamp_ms) {
            Freshness::Never => None,
            Freshness::Unspecified => default,
            Freshness::For(max_age) => Some(max_age.min(self.time_to_live)),
        }
    }
}

/// Returns the entry for the exchange's response, or `None` if that cannot be reused.
fn encode(exchange: &Exchange, generation: Generation) -> Option<Bytes> {
    let response = &exchange.response;
    let age_ms = u64::try_from(stated_age(&response.headers).as_millis()).unwrap_or(u64::MAX);
    let metadata = Metadata {
        variant: variant(&response.headers, &exchange.request.headers)?,
        // The age includes the time that the endpoint took (RFC 9111 §4.2.3).
        generated_ms: exchange.request.timestamp_ms.saturating_sub(age_ms),
        generation,
    };
    let body = response.content.bytes().map_or(&[][..], |body| body);
    stored::encode(response.status, &response.headers, metadata, body)
}

/// Evaluates a condition that sees the response as `#upstreamResponse`.
fn holds_for_response(condition: &Condition, exchange: &Exchange) -> bool {
    let content = exchange.response.content.bytes();
    let mut response = http::Response::new(content.cloned().unwrap_or_else(Bytes::new));
    *response.status_mut() = exchange.response.status;
    *response.headers_mut() = HeaderMap::clone(&exchange.response.headers);
    let variable = Variable::response("upstreamResponse", &response);
    let result = condition.evaluate(&variable.scope_with(exchange));
    result.unwrap_or_else(|error| {
        exchange.record_failed_condition(condition, error);
        false
    })
}

fn is_too_long(headers: &HeaderMap) -> bool {
    let length = headers.get(CONTENT_LENGTH);
    let length = length.and_then(|length| length.to_str().ok()?.parse::<usize>().ok());
    length.is_some_and(|length| length > stored::BODY_BYTES_MAX)
}

fn append_headers(headers: &mut HeaderMap, step_headers: HeaderMap) {
    let mut last = None;
    for (name, value) in step_headers {
        last = name.or(last);
        if let Some(name) = &last {
            headers.append(name, value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::exchange;

    #[test]
    fn only_a_failure_is_logged_after_the_response() {
        for (source, fails) in [
            ("false", false),
            ("{#request.headers['absent'][0] == 'a'}", true),
        ] {
            let rules = CacheRules {
                condition: None,
                time_to_live: Duration::ZERO,
                honours_cache_headers: false,
                late_failure_warning: Once::new(),
            };
            let condition = Condition::compile(source).unwrap().with_path("a");
            let mut exchange = exchange();
            assert!(!holds_for_response(&condition, &exchange));
            rules.log_late_failure(&mut exchange);
            assert_eq!(rules.late_failure_warning.is_completed(), fails);
        }
    }
}
