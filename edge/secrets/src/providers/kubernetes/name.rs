//! The names of Secrets and namespaces.

use crate::provider::ReadError;

pub(super) const NAMESPACE_SYNTAX: &str = "at most 63 lower-case letters, digits and inner '-'";
const NAMESPACE_BYTES_MAX: usize = 63;
const NAME_BYTES_MAX: usize = 253;

/// Identifies a Secret. Both parts are safe in a URL and in a field selector.
#[derive(Clone, Copy, Debug)]
pub(super) struct SecretName<'a> {
    pub(super) namespace: &'a str,
    pub(super) name: &'a str,
}

impl<'a> SecretName<'a> {
    /// Parses the canonical path `namespace/name`.
    pub(super) fn parse(path: &'a str) -> Result<Self, ReadError> {
        let (namespace, name) = path.split_once('/').unwrap_or_default();
        let problem = if name.contains('/') {
            "expected a path of the form NAME or NAMESPACE/NAME".to_owned()
        } else if !is_namespace(namespace) {
            format!("expected a namespace of {NAMESPACE_SYNTAX}")
        } else if name.len() > NAME_BYTES_MAX || !name.split('.').all(is_label) {
            format!(
                "expected a name of at most {NAME_BYTES_MAX} lower-case letters, digits and inner '-' or '.'"
            )
        } else {
            return Ok(Self { namespace, name });
        };
        Err(ReadError::Invalid(problem))
    }
}

pub(super) fn is_namespace(text: &str) -> bool {
    text.len() <= NAMESPACE_BYTES_MAX && is_label(text)
}

/// Checks a label of RFC 1123, except for its length.
fn is_label(text: &str) -> bool {
    let is_allowed = |c: char| matches!(c, 'a'..='z' | '0'..='9' | '-');
    !text.is_empty() && text.trim_matches('-') == text && text.chars().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_the_names_that_kubernetes_does() {
        let long = |namespace, name| format!("{}/{}", "a".repeat(namespace), "b".repeat(name));
        for path in ["shop/db", "0-1/tls.example-1.org", &long(63, 253)] {
            assert!(SecretName::parse(path).is_ok(), "{path}");
        }
        let invalid = [
            "a/b/c", "a.b/c", "A/b", "a/B", "a/-b", "a/b.", "a/b,c=d", "a/",
        ];
        for path in invalid.into_iter().chain([&*long(64, 1), &*long(1, 254)]) {
            assert!(SecretName::parse(path).is_err(), "{path}");
        }
    }
}
