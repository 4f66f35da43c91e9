//! The check that asks over HTTP: compiled at deployment, run on schedule.

use std::{any::Any, sync::Arc, time::Duration};

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, Method, Request, Uri};
use tidegate_edge_transport::{
    body::{Body, BodyError},
    upstream::{TargetPath, UpstreamError, UpstreamPools, UpstreamTarget, retarget, upstream_uri},
};
use tidegate_expression::{Condition, EvalError, Scope};
use tidegate_model::api::{HealthCheckRule, Service};

use super::{Asking, CheckedHealth, HealthCheck, scope::CheckScope};
use crate::endpoint::{BuildError, deploy_text, first_violation, invalid};

/// Longest body an assertion can look at: health pages are small, and a check must not fill the memory.
const CONTENT_BYTES_MAX: u64 = 1024 * 1024;

/// How an endpoint is asked whether it is alive.
#[derive(Debug)]
struct HttpCheck {
    target: Arc<UpstreamTarget>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
    assertion: Arc<Condition>,
    /// The text of the assertion.
    asserted: Arc<str>,
}

/// Why a check failed.
#[derive(Debug, thiserror::Error)]
enum CheckFailure {
    /// No response.
    #[error(transparent)]
    Unanswered(#[from] UpstreamError),
    /// The response broke off or was too long.
    #[error("the response cannot be read")]
    Content(#[from] BodyError),
    /// Neither came in time.
    #[error("no complete response in time")]
    Timeout,
    /// The response is not that of an endpoint that is alive.
    #[error("the assertion does not hold for a response with status {0}")]
    Assertion(u16),
    /// The assertion cannot be evaluated for this response.
    #[error("the assertion cannot be evaluated")]
    Evaluation(#[from] EvalError),
}

/// A check that is compiled and only lacks the endpoint that is asked.
#[derive(Debug)]
pub struct CheckTemplate {
    rule: HealthCheckRule,
    /// A path or an absolute URL, with its place for errors.
    text: String,
    place: String,
    overrides_path: bool,
    method: Method,
    headers: HeaderMap,
    body: Bytes,
    assertion: Arc<Condition>,
    /// The text of the assertion.
    asserted: Arc<str>,
}

impl CheckTemplate {
    /// Compiles the check of endpoints whose requests have the fields `own`.
    ///
    /// # Errors
    /// The first member of the configuration that cannot be used.
    pub fn compile(
        service: &Service,
        own: &[(HeaderName, HeaderValue)],
        path: &str,
        scope: &dyn Scope,
    ) -> Result<Self, BuildError> {
        let configuration = first_violation(service.http_health_check(), path)?;
        let member = |name: &str| format!("{path}.configuration.{name}");
        let place = member("target");
        let text = deploy_text(&configuration.target, &place, scope)?;
        let mut headers: HeaderMap = own.iter().cloned().collect();
        for (index, header) in configuration.headers.iter().enumerate() {
            let place = member(&format!("headers[{index}]"));
            let name: HeaderName = header
                .name
                .parse()
                .map_err(|_invalid| invalid(place.clone(), &header.name, "a header name"))?;
            let value = deploy_text(&header.value, &place, scope)?;
            let value = HeaderValue::from_str(&value)
                .map_err(|_invalid| invalid(place, "(not shown)", "a header value"))?;
            headers.insert(name, value);
        }
        let method = &configuration.method;
        let assertion = Condition::compile(&configuration.assertion)
            .map_err(|error| invalid(member("assertion"), &error.to_string(), "an expression"))?;
        Ok(Self {
            rule: configuration.rule,
            overrides_path: configuration.override_endpoint_path,
            method: Method::from_bytes(method.to_ascii_uppercase().as_bytes())
                .map_err(|_invalid| invalid(member("method"), method, "an HTTP method"))?,
            assertion: Arc::new(assertion),
            asserted: configuration.assertion.as_str().into(),
            body: configuration.body.into(),
            text,
            place,
            headers,
        })
    }

    /// The health of the endpoint that is reached over `target`, below `base`.
    ///
    /// # Errors
    /// The target of the check is neither a path nor an absolute URL.
    pub fn for_endpoint(
        &self,
        target: &Arc<UpstreamTarget>,
        base: &TargetPath,
    ) -> Result<CheckedHealth, BuildError> {
        let text = self.text.as_str();
        let (target, uri) = if text.contains("://") {
            elsewhere(target, text)
        } else {
            let root = TargetPath::default();
            let base = if self.overrides_path { &root } else { base };
            let (path, query) = match text.split_once('?') {
                Some((path, query)) => (path, Some(query)),
                None => (text, None),
            };
            upstream_uri(base, path, query).map(|uri| (Arc::clone(target), uri))
        }
        .ok_or_else(|| invalid(self.place.clone(), text, "a path or an absolute URL"))?;
        let check = HttpCheck {
            target,
            method: self.method.clone(),
            uri,
            headers: self.headers.clone(),
            body: self.body.clone(),
            assertion: Arc::clone(&self.assertion),
            asserted: Arc::clone(&self.asserted),
        };
        Ok(CheckedHealth::new(self.rule.clone(), check))
    }
}

impl HealthCheck for HttpCheck {
    fn asks_like(&self, other: &dyn HealthCheck) -> bool {
        let other: &dyn Any = other;
        other.downcast_ref::<Self>().is_some_and(|other| {
            Arc::ptr_eq(&self.target, &other.target)
                && self.method == other.method
                && self.uri == other.uri
                && self.headers == other.headers
                && self.body == other.body
                && self.asserted == other.asserted
        })
    }

    fn ask<'a>(&'a self, pools: &'a UpstreamPools) -> Asking<'a> {
        Box::pin(async move {
            let answered = tokio::time::timeout(self.time_max(), self.exchange(pools)).await;
            Ok(answered.unwrap_or(Err(CheckFailure::Timeout))?)
        })
    }
}

impl HttpCheck {
    /// A connection, a response head, and as long again for the body.
    fn time_max(&self) -> Duration {
        let options = self.target.options();
        options.connect_timeout + options.read_timeout * 2
    }

    async fn exchange(&self, pools: &UpstreamPools) -> Result<(), CheckFailure> {
        let mut request = Request::new(Body::full(self.body.clone()));
        *request.method_mut() = self.method.clone();
        *request.uri_mut() = self.uri.clone();
        *request.headers_mut() = self.headers.clone();
        let reply = pools.send(&self.target, request).await?;
        let (parts, body) = http::Response::from(*reply.response).into_parts();
        let content: Bytes = body.collect(CONTENT_BYTES_MAX).await?;
        let scope = CheckScope {
            status: parts.status,
            headers: &parts.headers,
            content: &content,
        };
        if self.assertion.evaluate(&scope)? {
            Ok(())
        } else {
            Err(CheckFailure::Assertion(parts.status.as_u16()))
        }
    }
}

/// An absolute URL is asked with the settings of the endpoint's own connector.
fn elsewhere(like: &UpstreamTarget, text: &str) -> Option<(Arc<UpstreamTarget>, Uri)> {
    let uri: Uri = text.parse().ok()?;
    let target = retarget(like, &uri, like.options().addresses)?;
    let path = TargetPath::new(uri.path(), uri.query());
    Some((target, upstream_uri(&path, "", None)?))
}
