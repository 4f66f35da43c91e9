//! `analytics.tracing` of an API.

use std::sync::Arc;

use serde_json::Value;
use tidegate_model::api::Api;
use tidegate_policy::ExchangeRequest;

use crate::redactor::{ApiCredentials, Redactor, VALUE_BYTES_MIN};

/// How the requests of an API are traced.
#[derive(Clone)]
pub struct ApiTracing {
    /// Whether spans show flows, the security chain, conditions, headers and attributes.
    pub is_verbose: bool,
    pub(crate) credentials: Arc<ApiCredentials>,
}

impl ApiTracing {
    /// Returns `None` for an API that has not opted in.
    #[must_use]
    pub fn of(api: &Api, credentials: Arc<ApiCredentials>) -> Option<Self> {
        let is_set = |flag| match api.analytics.tracing.get(flag) {
            Some(Value::String(text)) => text.trim().eq_ignore_ascii_case("true"),
            other => other == Some(&Value::Bool(true)),
        };
        if !(api.analytics.enabled && is_set("enabled")) {
            return None;
        }
        Some(Self {
            is_verbose: is_set("verbose"),
            credentials,
        })
    }
}

impl std::fmt::Debug for ApiTracing {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("ApiTracing")
            .field("is_verbose", &self.is_verbose)
            .finish_non_exhaustive()
    }
}

/// The replacement that the semantic conventions prescribe.
const REDACTED_IN_SPANS: &str = "REDACTED";

impl Redactor {
    /// Returns a redactor for the spans of a request, before its plan removes its credentials.
    #[must_use]
    pub fn of(request: &ExchangeRequest, tracing: &ApiTracing) -> Self {
        Self {
            replacement: REDACTED_IN_SPANS,
            cookie_bytes_min: VALUE_BYTES_MIN,
            ..Self::for_logs(&tracing.credentials)
        }
        .with_request(request)
    }
}
