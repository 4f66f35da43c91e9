//! Redacts credentials from a trace, wherever they were copied during the request.

use std::{borrow::Cow, fmt, sync::Arc};

use http::header::AUTHORIZATION;
use tidegate_edge_core::{
    plan::ApiKeyLocation,
    redactor::Redactor,
    trace::{FailureTrace, StepOutcome},
};
use tidegate_edge_transport::message::RequestParts;
use tidegate_model::{ApiObject, SecretName};
use tidegate_policy::LogMask;
use tidegate_secret::ApiSecrets;

use super::{Trace, TracedMessage};

/// Replacement for a secret.
const REDACTED: &str = "*****";

/// Shorter strings are not treated as secrets, since they would match everywhere.
const SECRET_BYTES_MIN: usize = 4;

/// Longest text that is shown, in bytes; bodies may be longer.
const TEXT_BYTES_MAX: usize = 2 * 1024;
const BODY_BYTES_MAX: usize = 16 * 1024;

/// Values that must not be shown.
#[derive(Default)]
pub(super) struct Secrets {
    values: Vec<String>,
    /// What the API reads from secret providers.
    pub(super) of_api: Option<Arc<ApiSecrets>>,
    /// Knows the secrets of the definition, and its decrypted properties.
    pub(super) redactor: Option<Redactor>,
}

impl fmt::Debug for Secrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Secrets")
            .field("values", &self.values.len())
            .finish_non_exhaustive()
    }
}

impl Secrets {
    /// The credentials of a request, and the properties of its API that are marked as secrets.
    pub(super) fn of(request: &RequestParts, api: &ApiObject, keys: &[&ApiKeyLocation]) -> Self {
        let mut secrets = Self::default();
        if let Some(credentials) = request.headers.find_text(&AUTHORIZATION) {
            let scheme_and_value = credentials.split_once(' ');
            secrets.add(scheme_and_value.map_or(credentials, |(_, value)| value.trim()));
        }
        for location in keys {
            let header = location.header();
            if let Some(key) = header.and_then(|header| request.headers.find_text(header)) {
                secrets.add(key);
            }
        }
        let query = request.uri.query().unwrap_or_default();
        for (name, value) in query.split('&').filter_map(|pair| pair.split_once('=')) {
            if SecretName::Possible.matches(name) {
                secrets.add(value);
            }
        }
        let definition = api.definition.parse();
        let properties = definition.get("properties");
        for property in properties
            .and_then(|list| list.as_array())
            .into_iter()
            .flatten()
        {
            let has = |flag: &str| property.get(flag).and_then(serde_json::Value::as_bool);
            if has("encrypted") == Some(true) || has("encryptable") == Some(true) {
                let value = property.get("value").and_then(serde_json::Value::as_str);
                secrets.add(value.unwrap_or_default());
            }
        }
        // Longest first: a secret contained in another must not leave the rest of that one
        // readable.
        secrets
            .values
            .sort_by_key(|value| std::cmp::Reverse(value.len()));
        secrets
    }

    fn add(&mut self, value: &str) {
        if value.len() >= SECRET_BYTES_MIN {
            self.values.push(value.to_owned());
        }
    }

    /// Masks and shortens everything in `trace`. `masks` are those that policies put on logged bodies.
    pub(super) fn redact(&self, trace: &mut Trace, masks: &[Arc<dyn LogMask>]) {
        for plan in &mut trace.plans {
            self.option(&mut plan.reason);
        }
        for step in &mut trace.steps {
            if let Some(Err(error)) = &mut step.condition {
                self.text(error, TEXT_BYTES_MAX);
            }
            if let StepOutcome::Failed(failure) = &mut step.outcome {
                self.failure(failure);
            }
            for change in &mut step.changes {
                let (part, name) = (change.part, change.name.as_str());
                for text in [&mut change.before, &mut change.after]
                    .into_iter()
                    .flatten()
                {
                    match part {
                        "request.query" => *text = query(text),
                        "request.body" | "response.body" => {
                            for mask in masks {
                                *text = mask.body(None, text).into_owned();
                            }
                            self.text(text, BODY_BYTES_MAX);
                            continue;
                        }
                        _ if SecretName::Possible.matches(name) => REDACTED.clone_into(text),
                        _ => {}
                    }
                    self.text(text, TEXT_BYTES_MAX);
                }
            }
        }
        if let Some(endpoint) = &mut trace.endpoint {
            if let Some((path, parameters)) = endpoint.url.split_once('?') {
                endpoint.url = format!("{path}?{}", query(parameters));
            }
            self.text(&mut endpoint.url, TEXT_BYTES_MAX);
            self.message(&mut endpoint.request);
            endpoint
                .response
                .iter_mut()
                .for_each(|message| self.message(message));
        }
        trace
            .response
            .iter_mut()
            .for_each(|message| self.message(message));
        trace
            .failure
            .iter_mut()
            .for_each(|failure| self.failure(failure));
    }

    fn message(&self, message: &mut TracedMessage) {
        for (name, value) in &mut message.headers {
            if SecretName::Possible.matches(name) {
                REDACTED.clone_into(value);
            } else {
                self.text(value, TEXT_BYTES_MAX);
            }
        }
        self.text(&mut message.body, BODY_BYTES_MAX);
    }

    fn failure(&self, failure: &mut FailureTrace) {
        self.option(&mut failure.message);
        self.option(&mut failure.cause);
    }

    fn option(&self, text: &mut Option<String>) {
        if let Some(text) = text {
            self.text(text, TEXT_BYTES_MAX);
        }
    }

    fn text(&self, text: &mut String, bytes_max: usize) {
        if let Some(secrets) = &self.of_api {
            secrets.masker().mask_in_place(text);
        }
        for secret in &self.values {
            if text.contains(secret.as_str()) {
                *text = text.replace(secret.as_str(), REDACTED);
            }
        }
        if let Some(redactor) = &self.redactor {
            *text = redactor.text(text).into_owned();
        }
        if let Cow::Owned(short) = shortened(text, bytes_max) {
            *text = short;
        }
    }
}

/// Redacts the values of query parameters with sensitive names.
fn query(text: &str) -> String {
    let parameters = text
        .split('&')
        .map(|parameter| match parameter.split_once('=') {
            Some((name, _)) if SecretName::Possible.matches(name) => {
                Cow::Owned(format!("{name}={REDACTED}"))
            }
            _ => Cow::Borrowed(parameter),
        });
    parameters.collect::<Vec<_>>().join("&")
}

fn shortened(text: &str, bytes_max: usize) -> Cow<'_, str> {
    if text.len() <= bytes_max {
        return Cow::Borrowed(text);
    }
    let end = text.floor_char_boundary(bytes_max);
    Cow::Owned(format!("{}… ({} bytes)", &text[..end], text.len()))
}
