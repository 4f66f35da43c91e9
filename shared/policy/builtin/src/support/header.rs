//! Headers in configurations: parsed at compile time, and evaluated only if they contain an
//! expression.

use std::borrow::Cow;

use http::{HeaderMap, HeaderName, HeaderValue};
use schemars::JsonSchema;
use serde::Deserialize;
use tidegate_expression::{Requirements, SECRETS, Scope, Template, Text};
use tidegate_policy::{ConfigError, Headers};

use super::caller_value::CallerValue;

/// A header with a value that may contain expressions.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct HeaderConfig {
    /// Name of the header; case does not matter.
    pub name: String,
    /// Value of the header, with expressions. A value that evaluates to null is not set.
    #[serde(default)]
    #[schemars(extend("x-secret-references" = true))]
    pub value: Option<String>,
}

/// A header ready to set.
#[derive(Clone, Debug)]
pub(crate) struct CompiledHeader {
    name: HeaderName,
    spelling: Text,
    source: Source,
    caller_value: CallerValue,
}

#[derive(Clone, Debug)]
enum Source {
    Literal(HeaderValue),
    Computed(Template),
}

/// Compiles the headers of the list at `path`; a header without name or value is left out.
pub(crate) fn compile_headers(
    headers: &[HeaderConfig],
    path: &str,
) -> Result<(Box<[CompiledHeader]>, Requirements), ConfigError> {
    let mut compiled = Vec::with_capacity(headers.len());
    let mut needs = Requirements::NONE;
    for (index, header) in headers.iter().enumerate() {
        let name = parse_name(&header.name, || format!("{path}[{index}].name"))?;
        let (Some(name), Some(value)) = (name, &header.value) else {
            continue;
        };
        let value_path = format!("{path}[{index}].value");
        let template = ConfigError::template(value_path.as_str(), value)?;
        needs |= template.needs();
        let caller_value = CallerValue::of(&template, value);
        let source = match template.as_literal() {
            Some(text) => Source::Literal(header_value(text).ok_or_else(|| {
                ConfigError::new(
                    value_path,
                    format!("{text:?}"),
                    "text without control characters",
                )
            })?),
            None => Source::Computed(template),
        };
        compiled.push(CompiledHeader {
            name,
            spelling: header.name.trim().into(),
            source,
            caller_value,
        });
    }
    Ok((compiled.into(), needs))
}

/// Parses the header names of the list at `path`; blank ones are left out.
pub(crate) fn compile_names(
    names: &[String],
    path: &str,
) -> Result<Box<[HeaderName]>, ConfigError> {
    let mut compiled = Vec::with_capacity(names.len());
    for (index, name) in names.iter().enumerate() {
        compiled.extend(parse_name(name, || format!("{path}[{index}]"))?);
    }
    Ok(compiled.into())
}

fn parse_name(name: &str, path: impl Fn() -> String) -> Result<Option<HeaderName>, ConfigError> {
    let name = name.trim();
    if name.is_empty() {
        return Ok(None);
    }
    HeaderName::from_bytes(name.as_bytes())
        .map(Some)
        .map_err(|_error| ConfigError::new(path(), format!("{name:?}"), "a header name"))
}

/// Header values may hold any byte but control characters (RFC 9110 §5.5).
fn header_value(text: &str) -> Option<HeaderValue> {
    HeaderValue::from_bytes(text.as_bytes()).ok()
}

/// Result of setting a header.
pub(crate) type SetResult = Result<(), String>;

impl CompiledHeader {
    /// Evaluates the value; `None` if it is null.
    pub(crate) fn value(&self, scope: &dyn Scope) -> Result<Option<Cow<'_, HeaderValue>>, String> {
        let template = match &self.source {
            Source::Literal(value) => return Ok(Some(Cow::Borrowed(value))),
            Source::Computed(template) => template,
        };
        let text = template
            .evaluate_text(scope)
            .map_err(|error| format!("header {}: {error}", self.name))?;
        let Some(text) = text else {
            return Ok(None);
        };
        match header_value(&text) {
            Some(value) => Ok(Some(Cow::Owned(value))),
            None => Err(format!(
                "header {}: value has control characters",
                self.name
            )),
        }
    }

    /// Whether its value reads a secret, so that a request must not be sent without it.
    pub(crate) fn reads_secret(&self) -> bool {
        matches!(&self.source, Source::Computed(template) if template.mentions(SECRETS))
    }

    /// Whether its value [says who the caller is](super::caller_value).
    pub(crate) fn reads_caller(&self) -> bool {
        self.caller_value != CallerValue::None
    }

    /// How much its value says about the caller.
    pub(crate) fn caller_value(&self) -> CallerValue {
        self.caller_value
    }

    /// The header that is set.
    pub(crate) fn name(&self) -> &HeaderName {
        &self.name
    }

    /// Its name as it is configured: brokers keep the case.
    pub(crate) fn spelling(&self) -> &Text {
        &self.spelling
    }

    /// Replaces all values of the header.
    pub(crate) fn put(&self, value: Cow<'_, HeaderValue>, headers: &mut HeaderMap) -> SetResult {
        match headers.try_insert(self.name.clone(), value.into_owned()) {
            Ok(_) => Ok(()),
            Err(_) => Err("too many headers".to_owned()),
        }
    }

    /// Adds a value to those that the header has.
    pub(crate) fn add(&self, value: Cow<'_, HeaderValue>, headers: &mut Headers) -> SetResult {
        match headers.try_append(self.name.clone(), value.into_owned()) {
            Ok(_) => Ok(()),
            Err(_) => Err("too many headers".to_owned()),
        }
    }
}
