//! Names of topics, groups and transactional IDs.

use tidegate_policy::ConfigError;

/// Maximum length of a Kafka topic name, in bytes.
const TOPIC_BYTES_MAX: usize = 249;

/// Description of a valid topic name, for error messages.
pub(crate) const TOPIC_FORM: &str =
    "the name of a topic: 1 to 249 letters, digits, dots, underscores and dashes";

/// An exact name or a prefix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NamePattern {
    /// The name or prefix.
    pub(crate) text: Box<str>,
    /// Whether the text is a prefix.
    pub(crate) is_prefix: bool,
}

impl std::fmt::Display for NamePattern {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let wildcard = if self.is_prefix { "*" } else { "" };
        write!(formatter, "{}{wildcard}", self.text)
    }
}

impl NamePattern {
    /// Parses a topic name, or a prefix if it ends with `*`.
    pub(crate) fn topic(source: &str, path: impl Fn() -> String) -> Result<Self, ConfigError> {
        let (text, is_prefix) = Self::split(source.trim());
        if !is_topic(text) {
            return Err(ConfigError::new(path(), format!("{source:?}"), TOPIC_FORM));
        }
        let text = text.into();
        Ok(Self { text, is_prefix })
    }

    /// Strips a trailing `*` from configured text, and returns whether there was one. A `*`
    /// produced by an expression does not count: expressions end with a brace.
    pub(crate) fn split(source: &str) -> (&str, bool) {
        match source.strip_suffix('*') {
            Some(prefix) => (prefix, true),
            None => (source, false),
        }
    }

    /// Returns the rest of a matching name after the text; `None` if it does not match.
    pub(crate) fn rest<'n>(&self, name: &'n str) -> Option<&'n str> {
        let rest = name.strip_prefix(&*self.text)?;
        (self.is_prefix || rest.is_empty()).then_some(rest)
    }
}

/// Returns true for a topic name that Kafka accepts. The same check is used for prefixes.
pub(crate) fn is_topic(name: &str) -> bool {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
    (1..=TOPIC_BYTES_MAX).contains(&name.len())
        && name != "."
        && name != ".."
        && name.bytes().all(is_legal)
}
