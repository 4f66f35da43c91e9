//! What a script has changed, as the prelude collects it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use http::{
    HeaderValue, StatusCode,
    header::{HOST, HeaderName},
};
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use tidegate_expression::{Text, Value};
use tidegate_policy::{Exchange, Failure, Headers, Query, header_text};

use super::message::{MessageChanges, to_value};
use crate::{
    observability::assign_metrics::METRICS_MAX,
    transformation::transform_queryparams::{parameter_name, parameter_value},
};

/// A header that a script may have changed, with all its values.
#[derive(Debug, Deserialize)]
struct HeaderPatch {
    name: String,
    values: Vec<String>,
    /// Whether the script has set or removed it.
    is_replaced: bool,
}

/// Maximum request headers that a script may remove. Each costs a scan on the worker.
const REMOVED_MAX: usize = 1024;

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
    /// The parameters that the script has set or removed.
    replaced_parameters: BTreeSet<String>,
    status: Option<i64>,
    attributes: BTreeMap<String, Json>,
    removed: Vec<String>,
    /// All custom metrics, if the script changed one.
    metrics: Option<Map<String, Json>>,
    message: Option<MessageChanges>,
    /// Whether a search was for a part of a single audience.
    pub(super) has_partial_audience_match: bool,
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

    fn apply_parameters(&self, query: &mut Query) {
        if self.parameters.is_none() && self.replaced_parameters.is_empty() {
            return;
        }
        let before = query.parameters().to_vec();
        let is_replaced = |name: &str| self.replaced_parameters.contains(name);
        let pairs = before
            .iter()
            .map(|known| (known.name.as_str(), known.value.as_deref()));
        let mut received: BTreeMap<_, VecDeque<_>> = BTreeMap::new();
        for (pair, known) in pairs.clone().zip(&before) {
            if known.is_received() {
                received.entry(pair).or_default().push_back(known);
            }
        }
        let after: Vec<_> = match &self.parameters {
            Some(list) => list
                .iter()
                .map(|(name, value)| (name.as_str(), value.as_deref()))
                .collect(),
            None if before
                .iter()
                .any(|known| is_replaced(&known.name) || is_replaced(&known.decoded_name())) =>
            {
                pairs.collect()
            }
            None => return,
        };
        query.clear();
        for pair in after {
            let sent = received.get_mut(&pair).and_then(VecDeque::pop_front);
            match sent.filter(|_| !is_replaced(pair.0)) {
                // The client has encoded a name that the script has replaced.
                Some(sent) if is_replaced(&sent.decoded_name()) => {}
                Some(sent) => query.push(sent.clone()),
                None => query.append(parameter_name(pair.0), pair.1.map(parameter_value)),
            }
        }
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
        let removed = self
            .request_headers
            .iter()
            .filter(|patch| patch.is_replaced && patch.values.is_empty());
        if removed.clone().count() > REMOVED_MAX {
            return Err("too many removed headers".to_owned());
        }
        for name in removed.filter_map(|patch| HeaderName::from_bytes(patch.name.as_bytes()).ok()) {
            exchange.request.remove_received_header(&name);
        }
        self.apply_parameters(&mut exchange.request.query);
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
    for HeaderPatch {
        name: text,
        values,
        is_replaced,
    } in patches
        .iter()
        .filter(|patch| may_set_host || patch.name != HOST.as_str())
    {
        let invalid = || format!("header {text:?} cannot be sent");
        let name = match HeaderName::from_bytes(text.as_bytes()) {
            Ok(name) => name,
            Err(_) if values.is_empty() => continue,
            Err(_) => return Err(invalid()),
        };
        // Values that were only read stay as they are: they are still the client's, and need not be UTF-8.
        let mut kept = headers.find_all(&name).count();
        let first = values.iter().take(kept).map(String::as_str);
        if *is_replaced || !headers.find_all(&name).map(header_text).eq(first) {
            headers.discard(&name);
            kept = 0;
        }
        for value in values.iter().skip(kept) {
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
