//! Names of topics, groups and transactional ids.

use tidegate_policy::ConfigError;

/// Longest name of a topic that Kafka allows, in bytes.
const TOPIC_BYTES_MAX: usize = 249;

/// What a name of a topic looks like, for messages.
pub(crate) const TOPIC_FORM: &str =
    "the name of a topic: 1 to 249 letters, digits, dots, underscores and dashes";

/// One name, or all that begin alike.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NamePattern {
    /// The name, or its beginning.
    pub(crate) text: Box<str>,
    /// Whether names that only begin with the text are meant, too.
    pub(crate) is_prefix: bool,
}

impl NamePattern {
    /// Reads a topic, or with a `*` at the end the beginning of some.
    pub(crate) fn topic(source: &str, path: impl Fn() -> String) -> Result<Self, ConfigError> {
        let (text, is_prefix) = Self::split(source.trim());
        if !is_topic(text) {
            return Err(ConfigError::new(path(), format!("{source:?}"), TOPIC_FORM));
        }
        let text = text.into();
        Ok(Self { text, is_prefix })
    }

    /// Cuts the `*` off that a text of the configuration may end with, and tells whether there was one. A `*` that an
    /// expression gives is none: expressions end with a brace.
    pub(crate) fn split(source: &str) -> (&str, bool) {
        match source.strip_suffix('*') {
            Some(beginning) => (beginning, true),
            None => (source, false),
        }
    }

    /// What comes after the text in a name that is meant; `None` for other names.
    pub(crate) fn rest<'n>(&self, name: &'n str) -> Option<&'n str> {
        let rest = name.strip_prefix(&*self.text)?;
        (self.is_prefix || rest.is_empty()).then_some(rest)
    }
}

/// Whether a topic may be called this, as Kafka decides it. The beginning of a name is one, too.
pub(crate) fn is_topic(name: &str) -> bool {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
    (1..=TOPIC_BYTES_MAX).contains(&name.len())
        && name != "."
        && name != ".."
        && name.bytes().all(is_legal)
}
