//! Settings of an API as a whole: how flows are chosen, failover, analytics, response templates.

use std::collections::BTreeMap;

use serde_json::Value;

use super::endpoint::Service;
use super::fields::{analytics, api_services, failover, flow_execution, response_template};
use super::http_configuration::LONG_CALL_MS;
use crate::{
    limits,
    read::{JsonCursor, Label},
};

/// How the flows of an API and of its plans are chosen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FlowExecution {
    /// All matching flows, or the best.
    pub mode: FlowMode,
    /// Whether a request that matches no flow is rejected with 404.
    pub match_required: bool,
}

/// Which matching flows run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FlowMode {
    /// All of them, in order.
    #[default]
    Default,
    /// The one whose path fits best.
    BestMatch,
}

impl Label for FlowMode {
    const LABELS: &'static [(&'static str, Self)] =
        &[("default", Self::Default), ("best-match", Self::BestMatch)];
}

/// Retries on other endpoints, guarded by a circuit breaker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failover {
    /// Whether failover is enabled.
    pub enabled: bool,
    /// Attempts after the first.
    pub max_retries: u32,
    /// Milliseconds to the first byte of a response after which an attempt has failed.
    pub slow_call_duration_ms: u32,
    /// Milliseconds the circuit stays open.
    pub open_state_duration_ms: u32,
    /// Failures in a row that open the circuit.
    pub max_failures: u32,
    /// One circuit per subscription instead of one per API.
    pub per_subscription: bool,
    /// Whether a request with a method that is not idempotent is retried only if it was never sent.
    pub idempotent_only: bool,
}

/// Metrics, logging and tracing settings.
#[derive(Clone, Debug, PartialEq)]
pub struct Analytics {
    /// Whether analytics are enabled.
    pub enabled: bool,
    /// Which requests are logged and how much of them, as in the document.
    pub logging: Value,
    /// Which messages are reported, as in the document.
    pub message_sampling: Value,
    /// Tracing settings, as in the document.
    pub tracing: Value,
}

impl Default for Analytics {
    fn default() -> Self {
        Self {
            enabled: true,
            logging: Value::Object(serde_json::Map::new()),
            message_sampling: Value::Object(serde_json::Map::new()),
            tracing: Value::Object(serde_json::Map::new()),
        }
    }
}

/// Services that run beside an API.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ApiServices {
    /// Fetches properties from an external source.
    pub dynamic_property: Option<Service>,
}

/// Error key → media type → template.
pub type ResponseTemplates = BTreeMap<String, BTreeMap<String, ResponseTemplate>>;

/// A replacement for a default error response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResponseTemplate {
    /// The status code; `None` keeps that of the error.
    pub status: Option<u16>,
    /// Headers, taken literally.
    pub headers: BTreeMap<String, String>,
    /// The body; may hold expressions.
    pub body: Option<String>,
    /// Whether the values of expressions in the body are escaped.
    pub escape_values: bool,
    /// Whether the error key reaches the log.
    pub propagate_error_key_to_logs: bool,
}

impl FlowExecution {
    pub(crate) fn read(at: &JsonCursor<'_>) -> Self {
        if at.fields().is_none() {
            return Self::default();
        }
        Self {
            mode: at.label(&flow_execution::mode, FlowMode::default()),
            match_required: at.is_set(flow_execution::matchRequired),
        }
    }
}

impl Failover {
    pub(crate) fn read(at: &JsonCursor<'_>, has_long_calls: bool) -> Option<Self> {
        at.fields()?;

        Some(Self {
            enabled: at.is_set(failover::enabled),
            max_retries: at.number(failover::maxRetries),
            slow_call_duration_ms: match at.field(&failover::slowCallDuration) {
                None if has_long_calls => LONG_CALL_MS,
                _ => at.number(failover::slowCallDuration),
            },
            open_state_duration_ms: at.number(failover::openStateDuration),
            max_failures: at.number(failover::maxFailures),
            per_subscription: at.is_set(failover::perSubscription),
            idempotent_only: at.is_set(failover::idempotentOnly),
        })
    }
}

impl Analytics {
    pub(crate) fn read(at: &JsonCursor<'_>) -> Self {
        if at.fields().is_none() {
            return Self::default();
        }
        Self {
            enabled: at.is_set(analytics::enabled),
            logging: at.object(&analytics::logging),
            message_sampling: at.object(&analytics::messageSampling),
            tracing: at.object(&analytics::tracing),
        }
    }
}

impl ApiServices {
    pub(crate) fn read(at: &JsonCursor<'_>) -> Self {
        if at.fields().is_none() {
            return Self::default();
        }
        let dynamic_property = at
            .field(&api_services::dynamicProperty)
            .and_then(|at| Service::read(&at));
        Self { dynamic_property }
    }
}

/// Reads the map of response templates.
pub(crate) fn read_response_templates(at: &JsonCursor<'_>) -> ResponseTemplates {
    let keys = at.entries();
    if keys.len() > limits::TEMPLATE_KEYS {
        at.fail(format!("at most {} error keys", limits::TEMPLATE_KEYS));
    }
    let by_media_type = |at: &JsonCursor<'_>| {
        let templates = at.entries();
        if templates.len() > limits::TEMPLATE_ITEMS {
            at.fail(format!("at most {} media types", limits::TEMPLATE_ITEMS));
        }
        let read = |(media, at): (&str, JsonCursor<'_>)| {
            if matches!(media, "body" | "status") && !at.value().is_object() {
                at.fail("this field below a media type, such as `*/*`");
                return None;
            }
            Some((media.to_owned(), ResponseTemplate::read(&at)?))
        };
        templates.into_iter().filter_map(read).collect()
    };
    keys.into_iter()
        .map(|(key, at)| (key.to_owned(), by_media_type(&at)))
        .collect()
}

impl ResponseTemplate {
    fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        let headers = at
            .field(&response_template::headers)
            .map(|headers| headers.entries())
            .unwrap_or_default();
        if headers.len() > limits::TEMPLATE_ITEMS {
            at.fail(format!("at most {} headers", limits::TEMPLATE_ITEMS));
        }
        let header =
            |(name, at): (&str, JsonCursor<'_>)| Some((name.to_owned(), at.as_text(limits::URL)?));
        let status = at
            .field(&response_template::status)
            .map(|_| at.unsigned(&response_template::status, 100..=599, 500));
        Some(Self {
            status: status.and_then(|status| u16::try_from(status).ok()),
            headers: headers.into_iter().filter_map(header).collect(),
            body: at.text(&response_template::body, limits::LONG_TEXT),
            escape_values: at.is_set(response_template::escapeValues),
            propagate_error_key_to_logs: at.is_set(response_template::propagateErrorKeyToLogs),
        })
    }
}
