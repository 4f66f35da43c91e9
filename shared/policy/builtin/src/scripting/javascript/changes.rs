//! What a script has changed, as the prelude collects it.

use std::collections::BTreeMap;

use http::{
    HeaderValue, StatusCode,
    header::{HOST, HeaderName},
};
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use tidegate_expression::{Text, Value};
use tidegate_policy::{Exchange, Failure, Headers};

use super::message::{MessageChanges, to_value};
use crate::{
    observability::assign_metrics::METRICS_MAX,
    transformation::transform_queryparams::{parameter_name, parameter_value},
};

/// A header that a script may have changed, with all its values.
type HeaderPatch = (String, Vec<String>);

/// With more changes, headers become a map, which limits their number.
const LINE_PATCHES_MAX: usize = 16;

/// The changes that a script made.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Changes {
    is_failed: bool,
    code: i64,
    error: Option<String>,
    key: Option<String>,
    content_type: Option<String>,
    request_headers: Vec<HeaderPatch>,
    /// Whether the script set `Host`, which it otherwise sees as the client sent it.
    is_host_set: bool,
    response_headers: Vec<HeaderPatch>,
    parameters: Option<Vec<(String, Option<String>)>>,
    status: Option<i64>,
    attributes: BTreeMap<String, Json>,
    removed: Vec<String>,
    /// All custom metrics, if the script changed one.
    metrics: Option<Map<String, Json>>,
    message: Option<MessageChanges>,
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
        let has_host = self.is_host_set || exchange.request.headers.find(&HOST).is_some();
        patch(
            &mut exchange.request.headers,
            &self.request_headers,
            has_host,
        )?;
        patch(&mut exchange.response.headers, &self.response_headers, true)?;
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

fn patch(headers: &mut Headers, patches: &[HeaderPatch], may_set_host: bool) -> Result<(), String> {
    for (text, values) in patches
        .iter()
        .filter(|(name, _)| may_set_host || name != HOST.as_str())
    {
        let invalid = || format!("header {text:?} cannot be sent");
        let name = match HeaderName::from_bytes(text.as_bytes()) {
            Ok(name) => name,
            Err(_) if values.is_empty() => continue,
            Err(_) => return Err(invalid()),
        };
        // Bytes that are not UTF-8 stay as they are in a header that was only read.
        if headers
            .find_all(&name)
            .map(String::from_utf8_lossy)
            .eq(values.iter().map(String::as_str))
        {
            continue;
        }
        headers.discard(&name);
        for value in values {
            let value = HeaderValue::from_bytes(value.as_bytes()).map_err(|_error| invalid())?;
            if values.len() == 1 && patches.len() <= LINE_PATCHES_MAX {
                headers.put(&name, &value);
            } else {
                headers
                    .try_append(&name, value)
                    .map_err(|error| error.to_string())?;
            }
        }
    }
    Ok(())
}

fn status(code: i64) -> Option<StatusCode> {
    let code = u16::try_from(code).ok()?;
    StatusCode::from_u16(code)
        .ok()
        .filter(|status| (200..=599).contains(&status.as_u16()))
}
