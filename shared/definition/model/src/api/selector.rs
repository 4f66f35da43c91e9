//! Selectors: the requests or messages for which a flow runs.

use std::collections::BTreeMap;

use serde_json::Value;

use super::fields::{selector, step};
use crate::{
    limits,
    read::{JsonCursor, Label},
};

/// Decides whether a flow runs.
#[derive(Clone, Debug, PartialEq)]
pub enum Selector {
    /// By path, method and headers.
    Http {
        /// The path, which may hold `:parameters`.
        path: String,
        /// How the path is compared.
        path_operator: PathOperator,
        /// The methods, upper case; empty means any.
        methods: Vec<String>,
        /// The value that each of these headers must have, by its name in lower case.
        headers: BTreeMap<String, String>,
    },
    /// By channel of a message API.
    Channel {
        /// The channel.
        channel: String,
        /// How the channel is compared.
        channel_operator: PathOperator,
        /// `publish`, `subscribe`; empty means both.
        operations: Vec<String>,
        /// The entrypoint IDs; empty means all.
        entrypoints: Vec<String>,
    },
    /// By expression.
    Condition {
        /// An expression that evaluates to true or false.
        condition: String,
        /// What happens if it fails to evaluate.
        on_expression_error: OnExpressionError,
        /// The rules by which it is evaluated.
        mode: ConditionMode,
    },
    /// By the method of an MCP message.
    Mcp {
        /// The methods, such as `tools/call`; empty means any.
        methods: Vec<String>,
    },
    /// A kind this version does not know: it is kept and never matches.
    Other(Value),
}

/// How a path or channel is compared.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PathOperator {
    /// Prefix match, not bound to a segment boundary.
    #[default]
    StartsWith,
    /// Prefix match that ends at a segment boundary.
    Segments,
    /// Exact match.
    Equals,
}

impl Label for PathOperator {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("STARTS_WITH", Self::StartsWith),
        ("SEGMENTS", Self::Segments),
        ("EQUALS", Self::Equals),
    ];
}

/// What happens if a condition fails to evaluate, or a Kafka step cannot read a record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OnExpressionError {
    /// The condition counts as false, unless the policy has its own rule.
    #[default]
    Default,
    /// The request, message or record fails.
    Fail,
}

impl Label for OnExpressionError {
    const LABELS: &'static [(&'static str, Self)] =
        &[("default", Self::Default), ("fail", Self::Fail)];
}

impl OnExpressionError {
    /// Returns whether it is [`Self::Fail`].
    #[must_use]
    pub fn fails(self) -> bool {
        self == Self::Fail
    }

    /// Reads the setting from the document of a step, a selector or a plan.
    #[must_use]
    pub fn of(document: &Value) -> Self {
        let label = document[&*step::onExpressionError].as_str();
        label.and_then(Self::from_label).unwrap_or_default()
    }
}

/// The rules by which a condition is evaluated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConditionMode {
    /// Using a missing value fails, and only [`OnExpressionError`] decides what follows from a failure.
    #[default]
    Gravitee,
    /// A test of a missing value is false, and no failure skips a step that rejects or withholds something.
    Safe,
}

impl Label for ConditionMode {
    const LABELS: &'static [(&'static str, Self)] =
        &[("gravitee", Self::Gravitee), ("safe", Self::Safe)];
}

impl Selector {
    pub(super) fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        let Some(kind) = at.text(&selector::r#type, limits::NAME) else {
            if at.field(&selector::r#type).is_none() {
                at.missing(&selector::r#type, "http, channel or condition");
            }
            return None;
        };
        let operator = |name| at.label(name, PathOperator::default());
        let items = |name| at.texts(name, limits::SELECTOR_ITEMS, limits::SHORT_TEXT);
        Some(match kind.to_ascii_lowercase().as_str() {
            "http" => Self::Http {
                path: at.text_or_default(selector::path, limits::URL),
                path_operator: operator(&selector::pathOperator),
                methods: items(&selector::methods)
                    .iter()
                    .map(|method| method.to_ascii_uppercase())
                    .collect(),
                headers: at
                    .field(&selector::headers)
                    .map(|headers| read_headers(&headers))
                    .unwrap_or_default(),
            },
            "channel" => Self::Channel {
                channel: at.text_or_default(selector::channel, limits::URL),
                channel_operator: operator(&selector::channelOperator),
                operations: items(&selector::operations)
                    .iter()
                    .map(|name| name.to_ascii_lowercase())
                    .collect(),
                entrypoints: items(&selector::entrypoints),
            },
            "condition" => Self::Condition {
                condition: at.required_text(&selector::condition, limits::LONG_TEXT),
                on_expression_error: at
                    .label(&selector::onExpressionError, OnExpressionError::Default),
                mode: at.label(&selector::conditionMode, ConditionMode::Gravitee),
            },
            "mcp" => Self::Mcp {
                methods: items(&selector::methods),
            },
            _ => Self::Other(at.value().clone()),
        })
    }

    /// Returns whether it is an `http` selector for every request.
    pub fn takes_all_requests(&self) -> bool {
        matches!(self, Self::Http { path, path_operator: PathOperator::StartsWith | PathOperator::Segments, methods, headers }
            if matches!(path.as_str(), "" | "/") && methods.is_empty() && headers.is_empty())
    }

    /// Returns false only if it cannot match a request. Its path is compared up to the first parameter or wildcard.
    pub fn may_take(&self, method: &str, request_path: &str) -> bool {
        let Self::Http {
            path,
            path_operator,
            methods,
            ..
        } = self
        else {
            return true;
        };
        let (path, request_path) = (path.trim_matches('/'), request_path.trim_matches('/'));
        let fits = match path.find(|c: char| !c.is_alphanumeric() && !"/-_~".contains(c)) {
            Some(_) if path.contains('|') => true,
            // A quantifier can make the last literal character optional.
            Some(end) => request_path
                .as_bytes()
                .starts_with(&path.as_bytes()[..end.saturating_sub(1)]),
            None if *path_operator == PathOperator::Equals => request_path == path,
            None => request_path.starts_with(path),
        };
        fits && (methods.is_empty() || methods.iter().any(|one| one == method))
    }

    /// The name of the selector's type.
    #[must_use]
    pub fn kind(&self) -> &str {
        match self {
            Self::Http { .. } => "http",
            Self::Channel { .. } => "channel",
            Self::Condition { .. } => "condition",
            Self::Mcp { .. } => "mcp",
            Self::Other(value) => value
                .get("type")
                .and_then(Value::as_str)
                .unwrap_or_default(),
        }
    }
}

fn read_headers(at: &JsonCursor<'_>) -> BTreeMap<String, String> {
    let entries = at.entries();
    if entries.len() > limits::SELECTOR_ITEMS {
        at.fail(format!("at most {} headers", limits::SELECTOR_ITEMS));
    }
    let read = |(name, value): (&str, JsonCursor<'_>)| {
        Some((name.to_ascii_lowercase(), value.as_text(limits::URL)?))
    };
    entries.into_iter().filter_map(read).collect()
}
