//! Serves a request from the cache, or stores the upstream response.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::header::CONTENT_LENGTH;
use http::{HeaderMap, StatusCode};
use tidegate_expression::Condition;
use tidegate_policy::{
    BoxFuture, Cache as CacheResource, Effort, Exchange, Failure, Interceptor, Invocation, Services,
};

use super::freshness::{Freshness, freshness};
use super::stored;
use super::variant::variant;
use crate::support::variables::Variable;

/// Responses to what one client has or wants a part of; no other client can use them.
const OF_ONE_REQUEST: [StatusCode; 2] = [StatusCode::PARTIAL_CONTENT, StatusCode::NOT_MODIFIED];

/// Which responses are kept and how long.
#[derive(Debug)]
pub(super) struct Storage {
    pub(super) condition: Option<Condition>,
    pub(super) time_to_live: Duration,
    pub(super) heeds_headers: bool,
}

/// One exchange with its key.
#[derive(Debug)]
pub(super) struct Lookup {
    pub(super) cache: Arc<dyn CacheResource>,
    pub(super) key: String,
    pub(super) is_refresh: bool,
    pub(super) storage: Arc<Storage>,
}

impl Interceptor for Lookup {
    fn around<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
        inner: &'a mut dyn Invocation,
    ) -> BoxFuture<'a, Result<(), Box<Failure>>> {
        Box::pin(async move {
            if !self.is_refresh && self.answer(exchange, services).await {
                return Ok(());
            }
            // What request steps put on the response is theirs, not the endpoint's.
            let own = std::mem::take(&mut exchange.response.headers);
            let result = inner.call(exchange).await;
            let result = match result {
                Ok(()) => self.keep(exchange, services, inner).await,
                Err(failure) => Err(failure),
            };
            join(&mut exchange.response.headers, own.into_map());
            result
        })
    }
}

impl Lookup {
    /// Answers with a response that was kept; tells whether there was one.
    async fn answer(&self, exchange: &mut Exchange, services: &Services) -> bool {
        let found = match self.cache.get(&self.key, services).await {
            Ok(found) => found,
            Err(error) => {
                tracing::debug!(%error, "cache not asked");
                None
            }
        };
        let stored = found.as_ref().and_then(stored::decode).filter(|stored| {
            let wanted = variant(&stored.headers, &exchange.request.headers);
            wanted.as_ref() == Some(&stored.variant)
        });
        let Some(stored) = stored else {
            return false;
        };
        let response = &mut exchange.response;
        response.status = stored.status;
        let own = std::mem::replace(&mut response.headers, stored.headers.into());
        join(&mut response.headers, own.into_map());
        // The response to a HEAD has a length and no body.
        if !stored.body.is_empty() {
            response.content.set(stored.body);
        }
        true
    }

    /// Keeps the endpoint's response if it may be.
    async fn keep(
        &self,
        exchange: &mut Exchange,
        services: &Services,
        inner: &mut dyn Invocation,
    ) -> Result<(), Box<Failure>> {
        let storage = &self.storage;
        let Some(time_to_live) = storage.time_to_live(exchange) else {
            return Ok(());
        };
        inner.read_response(exchange).await?;
        if let Some(condition) = &storage.condition {
            let length = exchange.response.content.bytes().map_or(0, Bytes::len);
            let effort = exchange.effort(condition.needs()).max(Effort::on(length));
            let asked = exchange.work(services, effort, condition, |condition, exchange| {
                holds_for_response(condition, exchange)
            });
            // An overloaded edge does not cache the response.
            if !asked.await.unwrap_or(false) {
                return Ok(());
            }
        }
        let response = &exchange.response;
        let body = response.content.bytes().map_or(&[][..], |body| body);
        let value = variant(&response.headers, &exchange.request.headers)
            .and_then(|variant| stored::encode(response.status, &response.headers, &variant, body));
        let Some(value) = value else {
            return Ok(());
        };
        let kept = self
            .cache
            .put(&self.key, value, Some(time_to_live), services);
        if let Err(error) = kept.await {
            tracing::debug!(%error, "response not kept");
        }
        Ok(())
    }
}

impl Storage {
    /// How long the response may be kept by what its head says, or `None` if it may not.
    fn time_to_live(&self, exchange: &Exchange) -> Option<Duration> {
        let response = &exchange.response;
        if self.condition.is_none() && !response.status.is_success()
            || response.status.is_informational()
            || OF_ONE_REQUEST.contains(&response.status)
            || is_too_long(&response.headers)
        {
            return None;
        }
        if !self.heeds_headers {
            return Some(self.time_to_live);
        }
        match freshness(&response.headers, exchange.request.timestamp_ms) {
            Freshness::Never => None,
            Freshness::Unsaid => Some(self.time_to_live),
            Freshness::For(said) => Some(said.min(self.time_to_live)),
        }
    }
}

/// Evaluates a condition that sees the response as `#upstreamResponse`.
fn holds_for_response(condition: &Condition, exchange: &Exchange) -> bool {
    let content = exchange.response.content.bytes();
    let mut response = http::Response::new(content.cloned().unwrap_or_else(Bytes::new));
    *response.status_mut() = exchange.response.status;
    *response.headers_mut() = HeaderMap::clone(&exchange.response.headers);
    let variable = Variable::response("upstreamResponse", &response);
    condition.holds(&variable.beside(exchange))
}

fn is_too_long(headers: &HeaderMap) -> bool {
    let length = headers.get(CONTENT_LENGTH);
    let length = length.and_then(|length| length.to_str().ok()?.parse::<usize>().ok());
    length.is_some_and(|length| length > stored::BODY_BYTES_MAX)
}

fn join(headers: &mut HeaderMap, own: HeaderMap) {
    let mut last = None;
    for (name, value) in own {
        last = name.or(last);
        if let Some(name) = &last {
            headers.append(name, value);
        }
    }
}
