//! JSON input and output of a script.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use http::{
    HeaderMap, HeaderValue, StatusCode,
    header::{HOST, HeaderName},
};
use serde::Deserialize;
use serde_json::{Map, Value as Json, json};
use tidegate_expression::{Text, Value, ValueMap};
use tidegate_policy::{Exchange, Failure, Message};

use super::{
    http_client::Replay,
    message::{self, MessageChanges},
    request_details,
    script::Script,
};
use crate::{
    observability::assign_metrics::METRICS_MAX,
    support::json::to_json,
    transformation::transform_queryparams::{parameter_name, parameter_value},
};

/// Exchange metadata that scripts read as attributes.
const METADATA_ATTRIBUTES: [&str; 8] = [
    "api",
    "api.name",
    "application",
    "context-path",
    "environment",
    "organization",
    "plan",
    "user-id",
];

/// The changes that a script made.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Changes {
    /// Value of the script as text.
    pub(super) value: Option<String>,
    is_failed: bool,
    code: i64,
    error: Option<String>,
    key: Option<String>,
    content_type: Option<String>,
    request_headers: Option<Vec<(String, String)>>,
    /// Whether the script set `Host`, which it otherwise sees as the client sent it.
    is_host_set: bool,
    response_headers: Option<Vec<(String, String)>>,
    parameters: Option<Vec<(String, Option<String>)>>,
    status: Option<i64>,
    attributes: BTreeMap<String, Json>,
    removed: Vec<String>,
    /// All custom metrics, if the script changed one.
    metrics: Option<Map<String, Json>>,
    message: Option<MessageChanges>,
}

/// A script's view of an exchange. Bodies may be large, so they are serialised on the script's
/// thread.
#[derive(Debug)]
pub(super) struct Input {
    context: Json,
    request: Option<Bytes>,
    response: Option<Bytes>,
    message: Option<Box<Message>>,
    replay: Replay,
}

impl Input {
    /// Captures the data that `script` can read.
    pub(super) fn of(exchange: &Exchange, script: &Script, replay: &Replay) -> Self {
        Self {
            context: exchange_context(exchange, script),
            request: exchange.request.content.bytes().cloned(),
            response: exchange.response.content.bytes().cloned(),
            message: exchange.message.clone(),
            replay: replay.clone(),
        }
    }

    /// Serialises the input for the prelude.
    pub(super) fn write(mut self) -> String {
        for (half, body) in [("request", &self.request), ("response", &self.response)] {
            let text = body.as_deref().map(String::from_utf8_lossy);
            self.context[half]["content"] = json!(text);
        }
        self.context["message"] = json!(self.message.as_deref().map(message::describe));
        self.context["replay"] = self.replay.to_json();
        self.context.to_string()
    }
}

/// Captures everything except the bodies.
fn exchange_context(exchange: &Exchange, script: &Script) -> Json {
    let request = &exchange.request;
    let query = request.query.parameters().iter();
    let query = query.map(|parameter| (parameter.name.as_str(), parameter.value.as_deref()));
    let path = request.path_parameters.iter();
    let path = path.map(|parameter| (&*parameter.name, parameter.value.as_str()));
    // These may be large, and few scripts use them. The first letter is skipped so that the getter
    // matches too.
    let is_referenced = |name: &str| script.text.contains(&name[1..]);
    let shared = |name: &str, map: &Arc<ValueMap>| {
        is_referenced(name).then(|| to_json(&Value::Map(Arc::clone(map))))
    };
    let mut request_headers = headers(&request.headers);
    if !request.headers.contains_key(HOST) && !request.host().is_empty() {
        request_headers.insert(0, ("host", request.host().into()));
    }
    // A script that can share an engine reaches a global only by its name.
    let sees_context = !script.is_reusable || script.text.contains("context");
    let attributes: Map<String, Json> = exchange
        .attributes
        .iter()
        .filter(|_| sees_context)
        .map(|(name, value)| (name.to_string(), to_json(value)))
        .collect();
    let metadata: Map<String, Json> = METADATA_ATTRIBUTES
        .iter()
        .filter(|_| sees_context)
        .map(|name| ((*name).to_owned(), to_json(&exchange.attribute(name))))
        .collect();
    json!({
        "request": {
            "id": request.id.as_str(),
            "transactionId": request.transaction_id.as_str(),
            "uri": request.path.uri(),
            "path": request.path.raw(),
            "pathInfo": request.path.info(),
            "contextPath": request.path.context_path(),
            "method": request.method.as_str(),
            "scheme": request.scheme,
            "host": request.host(),
            "version": request.version_name(),
            "timestamp": request.timestamp_ms,
            "remoteAddress": request.remote_address.to_string(),
            "localAddress": request.local_address.ip().to_string(),
            "headers": request_headers,
            "parameters": query.collect::<Vec<_>>(),
            "pathParameters": path.collect::<Vec<_>>(),
        },
        "response": {
            "status": exchange.response.status.as_u16(),
            "reason": exchange.response.status.canonical_reason(),
            "headers": headers(&exchange.response.headers),
        },

        "tls": is_referenced("sslSession").then(|| request_details::tls(request)),
        "metrics": is_referenced("metrics").then(|| request_details::metrics(exchange)),
        "attributes": attributes,
        "facts": metadata,
        "properties": shared("properties", &exchange.api.properties),
        "dictionaries": shared("dictionaries", &exchange.api.dictionaries),
    })
}

impl Changes {
    /// Reads what the prelude collected.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        serde_json::from_str(text).map_err(|error| error.to_string())
    }

    /// Returns the failure that the script requested, if any.
    pub(super) fn failure(&self) -> Option<Failure> {
        if !self.is_failed {
            return None;
        }
        let mut failure =
            Failure::new(status(self.code).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR));
        failure.key = self.key.as_deref().map(Text::from);
        failure.message = self.error.as_deref().map(Text::from);
        failure.content_type = self.content_type.as_deref().map(Text::from);
        Some(failure)
    }

    /// Puts headers, parameters, status and attributes into the exchange.
    pub(super) fn apply(&self, exchange: &mut Exchange) -> Result<(), String> {
        if let (Some(changes), Some(message)) = (&self.message, &mut exchange.message) {
            changes.apply(message)?;
        }
        if let Some(list) = &self.request_headers {
            let mut headers = parsed(list)?;
            if !self.is_host_set && !exchange.request.headers.contains_key(HOST) {
                headers.remove(HOST);
            }
            exchange.request.headers = headers.into();
        }
        if let Some(list) = &self.response_headers {
            exchange.response.headers = parsed(list)?.into();
        }
        if let Some(list) = &self.parameters {
            let query = &mut exchange.request.query;
            query.clear();
            for (name, value) in list {
                query.append(parameter_name(name), value.as_deref().map(parameter_value));
            }
        }
        if let Some(code) = self.status {
            exchange.response.status = status(code)
                .ok_or_else(|| format!("response.status: {code} is not a valid status"))?;
        }
        if let Some(metrics) = &self.metrics {
            if metrics.len() > METRICS_MAX {
                return Err("too many metrics".to_owned());
            }
            let metrics = metrics.iter();
            let metrics = metrics.map(|(name, value)| (Text::from(name.as_str()), to_value(value)));
            exchange.reporting_mut().metrics = metrics.collect();
        }
        for name in &self.removed {
            exchange
                .attributes
                .set(&Text::from(name.as_str()), Value::Null);
        }
        for (name, value) in &self.attributes {
            if !exchange
                .attributes
                .set(&Text::from(name.as_str()), to_value(value))
            {
                return Err("too many attributes".to_owned());
            }
        }
        Ok(())
    }
}

fn status(code: i64) -> Option<StatusCode> {
    let code = u16::try_from(code).ok()?;
    StatusCode::from_u16(code)
        .ok()
        .filter(|status| (200..=599).contains(&status.as_u16()))
}

pub(super) fn headers(headers: &HeaderMap) -> Vec<(&str, std::borrow::Cow<'_, str>)> {
    headers
        .iter()
        .map(|(name, value)| (name.as_str(), String::from_utf8_lossy(value.as_bytes())))
        .collect()
}

pub(super) fn parsed(list: &[(String, String)]) -> Result<HeaderMap, String> {
    let mut headers = HeaderMap::new();
    for (name, value) in list {
        let invalid = || format!("header {name:?} cannot be sent");
        let name = HeaderName::from_bytes(name.as_bytes()).map_err(|_error| invalid())?;
        let value = HeaderValue::from_bytes(value.as_bytes()).map_err(|_error| invalid())?;
        headers
            .try_append(name, value)
            .map_err(|error| error.to_string())?;
    }
    Ok(headers)
}

pub(super) fn to_value(value: &Json) -> Value {
    match value {
        Json::String(text) => Value::from(text.as_str()),
        other => tidegate_expression::parse_json(other.to_string().as_bytes()).unwrap_or_default(),
    }
}
