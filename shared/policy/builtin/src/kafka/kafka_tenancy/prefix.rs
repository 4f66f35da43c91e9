//! The prefix of a tenant's names on the broker.
//!
//! No prefix may begin with another one, or one tenant could reach the names of the other. Brokers also reject a new topic that
//! differs from an existing one only in dots and underscores, so `team.eu.x` collides with `team_eu.x` unless tenants are escaped.

use tidegate_policy::ConfigError;

use crate::kafka::support::is_topic;

/// The characters that brokers treat as equal when they create a topic.
const COLLIDING: [char; 2] = ['.', '_'];

/// How a tenant becomes a prefix.
#[derive(Debug)]
pub(super) struct PrefixFormat {
    separator: Box<str>,
    escapes: bool,
}

impl PrefixFormat {
    /// # Errors
    /// The separator cannot be part of a topic name, or could be mistaken for a part of an escaped tenant.
    pub(super) fn new(separator: &str, escapes: bool) -> Result<Self, ConfigError> {
        let invalid = |expected| {
            Err(ConfigError::new(
                "separator",
                format!("{separator:?}"),
                expected,
            ))
        };
        if !has_topic_characters(separator) {
            return invalid("characters of topics: letters, digits, dots, underscores, dashes");
        }
        if escapes && !separator.starts_with(COLLIDING) {
            return invalid("a dot or an underscore at its start, for escapeTenant");
        }
        let separator = separator.into();
        Ok(Self { separator, escapes })
    }

    /// Returns the prefix of a tenant.
    ///
    /// # Errors
    /// Fails if the prefix could overlap that of another tenant. The error describes the expected
    /// form.
    pub(super) fn prefix(&self, tenant: &str) -> Result<String, &'static str> {
        let separator = &*self.separator;
        if self.escapes {
            if !has_topic_characters(tenant) || tenant.contains("--") {
                return Err("characters of topics without two dashes in a row");
            }
            return Ok(tenant.replace('.', "--2e").replace('_', "--5f") + separator);
        }
        let prefix = format!("{tenant}{separator}");
        // Not `contains`: with the separator `__`, the topic `_x` of the tenant `a` would be the topic `x` of the tenant `a_`.
        if !has_topic_characters(tenant) || prefix.find(separator) != Some(tenant.len()) {
            return Err("characters of topics that neither contain nor overlap the separator");
        }
        Ok(prefix)
    }

    /// Whether topics of this tenant can collide with those of another one.
    pub(super) fn can_collide(&self, tenant: &str) -> bool {
        !self.escapes && tenant.contains(COLLIDING)
    }
}

fn has_topic_characters(text: &str) -> bool {
    // A letter in front, because a dot alone is no topic name.
    !text.is_empty() && is_topic(&format!("a{text}"))
}
