//! `analytics.tracing` of an API.

use std::sync::Arc;

use serde_json::Value;
use tidegate_model::api::Api;

use crate::plan::{ApiKeyLocation, CompiledPlan, Security};

/// How the requests of an API are traced.
#[derive(Clone)]
pub struct ApiTracing {
    /// Whether spans show flows, the security chain, conditions, headers and attributes.
    pub is_verbose: bool,
    pub(super) credentials: Arc<ApiCredentials>,
}

/// What an API knows about the credentials in its requests.
pub(super) struct ApiCredentials {
    pub(super) key_locations: Vec<ApiKeyLocation>,
    /// The values of its encrypted properties.
    pub(super) properties: Vec<String>,
}

impl ApiTracing {
    /// Returns `None` for an API that has not opted in. Its properties must be decrypted.
    #[must_use]
    pub fn of(api: &Api, plans: &[CompiledPlan]) -> Option<Self> {
        let is_set = |flag| match api.analytics.tracing.get(flag) {
            Some(Value::String(text)) => text.trim().eq_ignore_ascii_case("true"),
            other => other == Some(&Value::Bool(true)),
        };
        if !(api.analytics.enabled && is_set("enabled")) {
            return None;
        }
        let key_locations = plans.iter().filter_map(|plan| match &plan.security {
            Security::ApiKey(location) => Some(location.clone()),
            _ => None,
        });
        let encrypted = api.properties.iter().filter(|property| property.encrypted);
        Some(Self {
            is_verbose: is_set("verbose"),
            credentials: Arc::new(ApiCredentials {
                key_locations: key_locations.collect(),
                properties: encrypted.map(|property| property.value.clone()).collect(),
            }),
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
