//! The checks of names, hosts, paths and sizes that the parts of both kinds share.

use std::fmt::Display;

use http::{HeaderName, HeaderValue};

use crate::{
    Violation,
    id::{DNS_LABEL, is_dns_label},
    read::{ViolationCollector, field_path},
};

/// The maximum length of the name of a gateway or a route.
pub const NAME_BYTES_MAX: usize = 120;
/// Items of a list that has no limit of its own.
pub(super) const ITEMS_MAX: usize = 64;
/// Characters of a path, a pattern or a header's value.
pub(super) const TEXT_MAX: usize = 4096;
const HOST_BYTES_MAX: usize = 253;
const TOKEN_BYTES_MAX: usize = 256;

/// Checks the name of a gateway or a route, which is also its ID.
///
/// # Errors
/// Fails unless it begins with the tag and a dot, which keeps the names of clusters apart.
pub fn check_resource_name(tag: &str, name: &str) -> Result<(), Violation> {
    let rest = name
        .strip_prefix(tag)
        .and_then(|rest| rest.strip_prefix('.'));
    if rest.is_some_and(|rest| !rest.is_empty())
        && name.len() <= NAME_BYTES_MAX
        && name.bytes().all(is_name_byte)
    {
        return Ok(());
    }
    let expected = format!(
        "a name that begins with `{tag:.63}.`, of at most {NAME_BYTES_MAX} lower-case letters, digits, '.', '_' and '-'"
    );
    Err(Violation::new("name", format!("{name:?}"), expected))
}

fn is_name_byte(byte: u8) -> bool {
    matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'_' | b'-')
}

fn is_host(text: &str) -> bool {
    text.len() <= HOST_BYTES_MAX
        && text.bytes().all(is_name_byte)
        && !text.split('.').any(str::is_empty)
}

/// A part with rules beyond the types, ranges and required fields of its schema.
pub(super) trait Validate {
    fn validate(&self, at: &Location<'_>);
}

/// The path of a typed value, at which its violations are reported.
pub(super) struct Location<'a> {
    path: String,
    collector: &'a ViolationCollector,
}

impl<'a> Location<'a> {
    pub(super) fn root(collector: &'a ViolationCollector) -> Self {
        Self {
            path: String::new(),
            collector,
        }
    }

    pub(super) fn field(&self, name: &str) -> Self {
        Self {
            path: field_path(&self.path, name),
            collector: self.collector,
        }
    }

    /// Returns the first `max` items of the field `name`, and reports if it has more.
    pub(super) fn list<'t, T>(&self, name: &str, items: &'t [T], max: usize) -> Vec<(Self, &'t T)> {
        self.field(name).at_most(items.len(), max, "items");
        let items = items.iter().take(max).enumerate();
        items
            .map(|(index, item)| (self.field(&format!("{name}[{index}]")), item))
            .collect()
    }

    pub(super) fn each(&self, name: &str, items: &[impl Validate], max: usize) {
        for (at, item) in self.list(name, items, max) {
            item.validate(&at);
        }
    }

    pub(super) fn fail(&self, found: impl Display, expected: &str) {
        self.collector
            .add(Violation::new(self.path.as_str(), found, expected));
    }

    pub(super) fn require(&self, holds: bool, found: &str, expected: &str) {
        if !holds {
            self.collector
                .report_text(self.path.as_str(), found, expected);
        }
    }

    /// Returns whether `count` is within the limit, and reports it otherwise.
    pub(super) fn at_most(&self, count: usize, max: usize, unit: &str) -> bool {
        if count > max {
            self.fail(format!("{count} {unit}"), &format!("at most {max}"));
        }
        count <= max
    }

    pub(super) fn line(&self, text: &str, max: usize) {
        self.at_most(text.chars().count(), max, "characters");
        self.require(
            !text.trim().is_empty() && !text.contains(char::is_control),
            text,
            "a text that is not blank, without control characters",
        );
    }

    pub(super) fn dns_label(&self, text: &str) {
        self.require(is_dns_label(text), text, DNS_LABEL);
    }

    pub(super) fn host(&self, text: &str) {
        self.require(is_host(text), text, "a host name without a port");
    }

    pub(super) fn host_pattern(&self, text: &str) {
        self.require(
            is_host(text.trim_prefix("*.")),
            text,
            "a host name without a port, which can begin with `*.`",
        );
    }

    pub(super) fn token(&self, text: &str) {
        self.at_most(text.len(), TOKEN_BYTES_MAX, "bytes");
        self.require(
            HeaderName::from_bytes(text.as_bytes()).is_ok(),
            text,
            "a name of letters, digits and the symbols !#$%&'*+-.^_`|~",
        );
    }

    /// The value is not quoted, because it can be a credential.
    pub(super) fn header_value(&self, text: &str) {
        self.at_most(text.chars().count(), TEXT_MAX, "characters");
        if HeaderValue::from_bytes(text.as_bytes()).is_err() {
            self.fail("", "a value without line breaks and control characters");
        }
    }

    pub(super) fn url_path(&self, text: &str) {
        self.at_most(text.len(), TEXT_MAX, "bytes");
        let is_allowed = |byte: u8| byte.is_ascii_graphic() && !b"?#\\<>`".contains(&byte);
        self.require(
            text.starts_with('/') && text.bytes().all(is_allowed),
            text,
            "a percent-encoded path that begins with a slash, without a query",
        );
    }
}
