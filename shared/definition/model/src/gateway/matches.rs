//! The conditions of a rule, and their precedence.

use percent_encoding::percent_decode_str;
use regex::{Regex, RegexBuilder};
use serde::{Deserialize, Serialize};

use super::{
    declare::manifest_structs,
    read,
    validate::{Location, TEXT_MAX, Validate},
};
use crate::{
    Violation,
    schema::{
        Shape::{Integer, List, Text},
        flag, object,
    },
};

const VALUE_MATCHES_MAX: usize = 16;
const COMPILED_REGEX_BYTES_MAX: usize = 512 * 1024;

manifest_structs! {
    /// Conditions that a request must all satisfy.
    pub struct Match => route_match {
        /// Exactly one condition on the path. By default every path matches.
        pub path: PathMatch => path: route_path::SHAPE,
        /// The method. By default every method matches.
        pub method: Option<String> => method: Text,
        /// Up to 16 headers that the request must have.
        pub headers: Vec<ValueMatch> => headers: List(&route_value::SHAPE),
        /// Up to 16 query parameters that the request must have.
        pub query: Vec<ValueMatch> => query: List(&route_value::SHAPE),
        /// Ranks a `regex` path as a gRPC match: like the prefix `/SERVICE`, and then by its method.
        pub grpc: Option<GrpcLengths> => grpc: route_grpc::SHAPE,
    }

    /// How specific a gRPC match is.
    pub struct GrpcLengths => route_grpc {
        /// The characters of its service, or 0 for any service.
        pub service_length: u16 => serviceLength: Integer(0, 65_535),
        /// The characters of its method, or 0 for any method.
        pub method_length: u16 => methodLength: Integer(0, 65_535),
    }

    /// A condition on a header or a query parameter.
    pub struct ValueMatch => route_value {
        /// The name. Letter case counts for a query parameter, but not for a header.
        pub name: String => name: Text.required(),
        /// The whole value.
        pub value: String => value: Text,
        /// Whether `value` is a regular expression.
        pub regex: bool => regex: flag(false),
    }
}

/// A condition on the path.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PathMatch {
    /// The whole path.
    Exact(String),
    /// Its first segments. A last slash is ignored.
    Prefix(String),
    /// A pattern for [`compile_regex`].
    Regex(String),
}

object! {
    route_path {
        /// The whole path.
        exact: Text,
        /// The first segments: `/a` and `/a/` match `/a` and `/a/b`, but not `/ab`.
        prefix: Text,
        /// A regular expression that matches the whole path.
        regex: Text,
    }
}

impl Default for PathMatch {
    fn default() -> Self {
        Self::Prefix("/".to_owned())
    }
}

/// How specific a match is. The greater one wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Precedence {
    path: PathPrecedence,
    has_method: bool,
    headers: u16,
    query: u16,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum PathPrecedence {
    Prefix { bytes: u16, grpc_method: u16 },
    Regex { bytes: u16 },
    Exact,
}

impl Match {
    /// Returns what makes it invalid, with paths relative to the match.
    #[must_use]
    pub fn violations(&self) -> Vec<Violation> {
        read::violations(self, route_match::SHAPE)
    }

    /// Returns its order among the matches of one host.
    #[must_use]
    pub fn precedence(&self) -> Precedence {
        let count = |length: usize| u16::try_from(length).unwrap_or(u16::MAX);
        Precedence {
            path: match (&self.path, &self.grpc) {
                (PathMatch::Exact(_), _) => PathPrecedence::Exact,
                (PathMatch::Regex(_), None) if self.is_catch_all() => PathPrecedence::Prefix {
                    bytes: 0,
                    grpc_method: 0,
                },
                (PathMatch::Regex(pattern), None) => PathPrecedence::Regex {
                    bytes: count(pattern.len()),
                },
                (PathMatch::Regex(_), Some(grpc)) => PathPrecedence::Prefix {
                    bytes: match grpc.service_length {
                        0 => 0,
                        length => length.saturating_add(1),
                    },
                    grpc_method: grpc.method_length,
                },
                (PathMatch::Prefix(prefix), _) => PathPrecedence::Prefix {
                    bytes: count(prefix.trim_end_matches('/').len()),
                    grpc_method: 0,
                },
            },
            has_method: self.method.is_some(),
            headers: count(self.headers.len()),
            query: count(self.query.len()),
        }
    }

    /// Returns whether it is a pattern for all requests, as ingress2gateway writes for `/`. As a pattern it would hide every prefix.
    fn is_catch_all(&self) -> bool {
        let PathMatch::Regex(pattern) = &self.path else {
            return false;
        };
        let pattern = pattern.trim_prefix("(?i)");
        let pattern = pattern.trim_start_matches(['^', '/']).trim_end_matches('$');
        matches!(pattern, ".*" | "(.*)" | "(.*).*")
            && self.method.is_none()
            && self.headers.is_empty()
            && self.query.is_empty()
    }
}

/// Compiles a pattern that must match a whole value. As in RE2, `\d`, `\s` and `\w` match only ASCII.
///
/// # Errors
/// Fails if it is invalid, or takes more than 512 KiB.
pub fn compile_regex(pattern: &str) -> Result<Regex, regex::Error> {
    // Checks only the syntax. A pattern such as `a)|(b` would escape the anchors.
    if let Err(error @ regex::Error::Syntax(_)) = RegexBuilder::new(pattern).size_limit(0).build() {
        return Err(error);
    }
    RegexBuilder::new(&format!("^(?:{})$", with_ascii_classes(pattern)))
        .size_limit(COMPILED_REGEX_BYTES_MAX)
        .build()
}

/// One Unicode `\w` compiles to about 50 KiB. Classes nest, so the replacements are also valid within brackets.
fn with_ascii_classes(pattern: &str) -> String {
    let (mut result, mut rest) = (String::new(), pattern.chars());
    while let Some(next) = rest.next() {
        let escaped = if next == '\\' { rest.next() } else { None };
        match escaped {
            Some('d') => result.push_str("[[:digit:]]"),
            Some('D') => result.push_str("[[:^digit:]]"),
            Some('s') => result.push_str("[[:space:]]"),
            Some('S') => result.push_str("[[:^space:]]"),
            Some('w') => result.push_str("[[:word:]]"),
            Some('W') => result.push_str("[[:^word:]]"),
            Some(other) => result.extend([next, other]),
            None => result.push(next),
        }
    }
    result
}

impl Validate for Match {
    fn validate(&self, at: &Location<'_>) {
        match &self.path {
            PathMatch::Exact(path) => check_path(&at.field("path.exact"), path),
            PathMatch::Prefix(path) => check_path(&at.field("path.prefix"), path),
            PathMatch::Regex(pattern) => check_regex(&at.field("path.regex"), pattern),
        }
        if self.grpc.is_some() && !matches!(self.path, PathMatch::Regex(_)) {
            at.field("grpc")
                .fail("another kind of path", "a `regex` path");
        }
        if let Some(method) = &self.method {
            at.field("method").token(method);
        }
        at.each("headers", &self.headers, VALUE_MATCHES_MAX);
        at.each("query", &self.query, VALUE_MATCHES_MAX);
    }
}

impl Validate for ValueMatch {
    fn validate(&self, at: &Location<'_>) {
        at.field("name").token(&self.name);
        if self.regex {
            check_regex(&at.field("value"), &self.value)
        } else {
            at.field("value").header_value(&self.value)
        }
    }
}

fn check_path(at: &Location<'_>, path: &str) {
    at.url_path(path);
    let decoded = percent_decode_str(path).decode_utf8_lossy();
    let is_normal =
        !path.contains("//") && !decoded.split('/').any(|one| matches!(one, "." | ".."));
    at.require(
        is_normal,
        path,
        "a path without `//` and the segments `.` and `..`",
    );
}

fn check_regex(at: &Location<'_>, pattern: &str) {
    if at.at_most(pattern.chars().count(), TEXT_MAX, "characters")
        && let Err(error) = compile_regex(pattern)
    {
        if matches!(error, regex::Error::CompiledTooBig(_)) {
            let expected = "a regular expression with lower counts, or with `+` in their place";
            at.fail("too large when compiled", expected);
            return;
        }
        // The earlier lines repeat the pattern.
        let message = error.to_string();
        let cause = message.lines().next_back().unwrap_or_default();
        at.fail(cause.trim_start_matches("error: "), "a regular expression");
    }
}
