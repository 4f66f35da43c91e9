//! The conditions of one match, and the request that they test.

use std::borrow::Cow;

use http::{
    HeaderName, Method,
    header::{ACCESS_CONTROL_REQUEST_METHOD, ORIGIN},
};
use regex::Regex;
use tidegate_edge_core::compile::{ApiRejection, rejection};
use tidegate_edge_transport::{h1::normalize_target, message::RequestParts};
use tidegate_model::gateway::{Match, PathMatch, ValueMatch, compile_regex};

/// A request, with one interpretation of its path.
pub(crate) struct MatchInput<'r> {
    pub(super) parts: &'r RequestParts,
    pub(super) host: &'r str,
    path: &'r str,
    /// The path as exact and prefix matches compare it. It has the same length.
    pub(super) path_key: Cow<'r, str>,
}

impl<'r> MatchInput<'r> {
    /// `host` is in lower case, without a port or a final dot.
    pub(crate) fn new(parts: &'r RequestParts, host: &'r str, path: &'r str) -> Self {
        Self {
            parts,
            host,
            path,
            path_key: with_upper_case_escapes(path),
        }
    }

    fn is_preflight_for(&self, method: &Method) -> bool {
        let headers = &self.parts.headers;
        self.parts.method == Method::OPTIONS
            && headers.find(&ORIGIN).is_some()
            && headers.find_text(&ACCESS_CONTROL_REQUEST_METHOD) == Some(method.as_str())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PathKind {
    Exact,
    Regex,
    Prefix,
}

#[derive(Clone, Debug)]
pub(super) struct Matcher {
    kind: PathKind,
    /// Empty for a regular expression. A prefix has no final slash.
    path: Box<str>,
    conditions: Box<[Condition]>,
}

#[derive(Clone, Debug)]
enum Condition {
    Method(Method),
    /// The method of a rule with CORS, which also responds to preflight requests for it.
    MethodOrPreflight(Method),
    Header(HeaderName, Expected),
    Query(Box<str>, Expected),
    Path(Regex),
}

#[derive(Clone, Debug)]
enum Expected {
    Exact(Box<str>),
    Regex(Regex),
}

impl Matcher {
    /// The path of a rejection is relative to the match.
    pub(super) fn compile(spec: &Match, has_cors: bool) -> Result<Self, ApiRejection> {
        let mut conditions = Vec::new();
        if let Some(method) = &spec.method {
            let method = Method::from_bytes(method.to_ascii_uppercase().as_bytes())
                .map_err(|error| rejection("method", &error))?;
            conditions.push(match has_cors {
                true => Condition::MethodOrPreflight(method),
                false => Condition::Method(method),
            });
        }
        for header in &spec.headers {
            let name = HeaderName::from_bytes(header.name.as_bytes())
                .map_err(|error| rejection("headers", &error))?;
            conditions.push(Condition::Header(
                name,
                Expected::compile(header, "headers")?,
            ));
        }
        for parameter in &spec.query {
            let expected = Expected::compile(parameter, "query")?;
            conditions.push(Condition::Query(parameter.name.as_str().into(), expected));
        }
        let (kind, path) = match &spec.path {
            PathMatch::Exact(path) => (PathKind::Exact, path_key(path)),
            PathMatch::Prefix(path) => (
                PathKind::Prefix,
                path_key(path).trim_end_matches('/').into(),
            ),
            PathMatch::Regex(pattern) => {
                let regex = compile_regex(pattern).map_err(|error| rejection("path", &error))?;
                conditions.push(Condition::Path(regex));
                (PathKind::Regex, Box::default())
            }
        };
        Ok(Self {
            kind,
            path,
            conditions: conditions.into(),
        })
    }

    /// What an index finds it by.
    pub(super) fn key(&self) -> (PathKind, &str) {
        (self.kind, &self.path)
    }

    /// The bytes of a request's path that a change of the prefix replaces.
    pub(super) fn prefix_len(&self) -> usize {
        self.path.len()
    }

    /// Tests all but the [key](Self::key). Only the first value of a header or parameter counts, so that two matches of
    /// different values never share a request.
    pub(super) fn accepts(&self, input: &MatchInput<'_>) -> bool {
        let parts = input.parts;
        self.conditions.iter().all(|condition| match condition {
            Condition::Method(method) => parts.method == *method,
            Condition::MethodOrPreflight(method) => {
                parts.method == *method || input.is_preflight_for(method)
            }
            Condition::Header(name, expected) => {
                let value = parts.headers.find(name);
                value.is_some_and(|value| expected.accepts(&String::from_utf8_lossy(value)))
            }
            Condition::Query(name, expected) => {
                url::form_urlencoded::parse(parts.uri.query().unwrap_or_default().as_bytes())
                    .find(|(found, _)| **found == **name)
                    .is_some_and(|(_, value)| expected.accepts(&value))
            }
            Condition::Path(regex) => regex.is_match(input.path),
        })
    }
}

impl Expected {
    fn compile(spec: &ValueMatch, field: &str) -> Result<Self, ApiRejection> {
        match spec.regex {
            true => compile_regex(&spec.value)
                .map(Self::Regex)
                .map_err(|error| rejection(field, &error)),
            false => Ok(Self::Exact(spec.value.as_str().into())),
        }
    }

    fn accepts(&self, value: &str) -> bool {
        match self {
            Self::Exact(expected) => **expected == *value,
            Self::Regex(regex) => regex.is_match(value),
        }
    }
}

/// Spells the path of a match as that of a request arrives: `/%7Ea` is `/~a`.
fn path_key(path: &str) -> Box<str> {
    let target = path.parse().ok().and_then(|it| normalize_target(it).ok());
    with_upper_case_escapes(target.as_ref().map_or(path, |it| it.as_str())).into()
}

/// Backends read `%c3` as `%C3`, so that spelling must not avoid a rule.
fn with_upper_case_escapes(path: &str) -> Cow<'_, str> {
    let mut spelled = Cow::Borrowed(path);
    for at in memchr::memchr_iter(b'%', path.as_bytes()) {
        if let Some(digits) = spelled.to_mut().get_mut(at + 1..at + 3) {
            digits.make_ascii_uppercase();
        }
    }
    spelled
}
