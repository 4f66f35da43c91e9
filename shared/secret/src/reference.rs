//! The syntax of secret references: `/provider/path:key?option`, as in Gravitee APIM 4.6.

use std::fmt;

/// The key of a reference that names none, and of a secret that is a single value.
pub const DEFAULT_KEY: &str = "value";

/// What a setting starts with, before the reference and its leading slash.
const SCHEME: &str = "secret:/";
const REFERENCE_BYTES_MAX: usize = 512;
/// Gravitee's options for behaviour that is always on here.
const IGNORED_OPTIONS: [&str; 4] = ["watch", "renewable", "reloadOnChange", "resolveBeforeWatch"];

/// A provider and the path of one secret in it. No segment is empty, `.` or `..`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SecretPath(Box<str>);

/// One value of a secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SecretRef {
    /// The secret.
    pub path: SecretPath,
    /// The key, if the reference names one.
    pub key: Option<Box<str>>,
}

/// Why a reference is malformed. Displays what was expected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReferenceError {
    /// The provider, the path or the key after a colon is missing.
    #[error("a reference of the form /provider/path:key")]
    Incomplete,
    /// A segment could name another secret than it appears to.
    #[error("a path without empty segments, '.', '..', '%', '#', '\\' or control characters")]
    Segment,
    /// An option is not supported.
    #[error("no option other than namespace=NAME")]
    Option,
    /// It is too long.
    #[error("a reference of at most {REFERENCE_BYTES_MAX} bytes")]
    TooLong,
}

impl SecretPath {
    /// Joins a provider's ID and a path in it.
    ///
    /// # Errors
    /// A segment is not allowed.
    pub fn new(provider: &str, path: &str) -> Result<Self, ReferenceError> {
        let is_allowed = |segment: &str| {
            let is_special = |c: char| c.is_control() || "%#?\\".contains(c);
            !matches!(segment, "" | "." | "..") && !segment.contains(is_special)
        };
        if provider.contains('/') || !is_allowed(provider) || !path.split('/').all(is_allowed) {
            return Err(ReferenceError::Segment);
        }
        Ok(Self(format!("/{provider}/{path}").into()))
    }

    /// Returns `/provider/path`.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the ID of the provider.
    #[must_use]
    pub fn provider(&self) -> &str {
        self.parts().0
    }

    /// Returns the path within the provider, without a leading slash.
    #[must_use]
    pub fn path(&self) -> &str {
        self.parts().1
    }

    fn parts(&self) -> (&str, &str) {
        self.0[1..].split_once('/').unwrap_or_default()
    }
}

impl SecretRef {
    /// Parses `/provider/path[:key][?options]`. The option `namespace=NAME` becomes the first segment of the path.
    ///
    /// # Errors
    /// The reference is malformed.
    pub fn parse(text: &str) -> Result<Self, ReferenceError> {
        if text.len() > REFERENCE_BYTES_MAX {
            return Err(ReferenceError::TooLong);
        }
        let (text, options) = text.split_once('?').unwrap_or((text, ""));
        let parts = text.trim_end_matches('/').strip_prefix('/');
        let parts = parts.and_then(|text| text.split_once('/'));
        let (provider, rest) = parts.ok_or(ReferenceError::Incomplete)?;
        let (path, key) = match rest.rsplit_once(':') {
            Some((_, "")) => return Err(ReferenceError::Incomplete),
            Some((path, key)) if !key.contains('/') => (path, Some(key.into())),
            Some(_) | None => (rest, None),
        };
        let path = match namespace(options)? {
            Some(namespace) => SecretPath::new(provider, &format!("{namespace}/{path}"))?,
            None => SecretPath::new(provider, path)?,
        };
        Ok(Self { path, key })
    }

    /// Parses a setting of the form `secret://provider/path:key`; `None` for any other text.
    #[must_use]
    pub fn from_setting(text: &str) -> Option<Result<Self, ReferenceError>> {
        let (scheme, reference) = text.trim().split_at_checked(SCHEME.len())?;
        let is_reference = scheme.eq_ignore_ascii_case(SCHEME) && reference.starts_with('/');
        is_reference.then(|| Self::parse(reference))
    }

    /// Returns the key, or [`DEFAULT_KEY`].
    #[must_use]
    pub fn key_or_default(&self) -> &str {
        self.key.as_deref().unwrap_or(DEFAULT_KEY)
    }
}

fn namespace(options: &str) -> Result<Option<&str>, ReferenceError> {
    let mut namespace = None;
    for option in options.split('&').filter(|option| !option.is_empty()) {
        match option.split_once('=').unwrap_or((option, "")) {
            ("namespace", name) => namespace = Some(name),
            (name, _) if IGNORED_OPTIONS.contains(&name) => {}
            _ => return Err(ReferenceError::Option),
        }
    }
    Ok(namespace)
}

impl fmt::Display for SecretPath {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl fmt::Display for SecretRef {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.key {
            Some(key) => write!(formatter, "{}:{key}", self.path),
            None => self.path.fmt(formatter),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_provider_path_and_key() {
        for (text, path, key) in [
            ("/v/secret/shop:password", "secret/shop", Some("password")),
            ("/v/secret/shop/", "secret/shop", None),
            ("/v/a:b/c", "a:b/c", None),
            ("/v/arn:x:y", "arn:x", Some("y")),
            (
                "/v/tls:tls.crt?watch&namespace=eu",
                "eu/tls",
                Some("tls.crt"),
            ),
        ] {
            let parsed = SecretRef::parse(text).unwrap();
            let parts = (parsed.path.provider(), parsed.path.path());
            assert_eq!((parts, parsed.key.as_deref()), (("v", path), key));
        }
    }

    #[test]
    fn rejects_malformed_references() {
        for (text, error) in [
            ("v/shop:a", ReferenceError::Incomplete),
            ("/v", ReferenceError::Incomplete),
            ("/v/shop:", ReferenceError::Incomplete),
            ("/v/shop/../bank:a", ReferenceError::Segment),
            ("/v/shop/%2e%2e/bank:a", ReferenceError::Segment),
            ("/v//etc/passwd", ReferenceError::Segment),
            ("/v/:a", ReferenceError::Segment),
            ("/v/shop:a?namespace=..", ReferenceError::Segment),
            ("/v/shop:a?version=1", ReferenceError::Option),
            (&"/v".repeat(300), ReferenceError::TooLong),
        ] {
            assert_eq!(SecretRef::parse(text), Err(error), "{text}");
        }
    }

    #[test]
    fn only_settings_with_the_scheme_are_references() {
        let parsed = SecretRef::from_setting("Secret://v/shop:a").unwrap();
        assert_eq!(parsed.unwrap().to_string(), "/v/shop:a");
        for text in ["secret:/v/shop", "/v/shop:a", "", "secretü//"] {
            assert_eq!(SecretRef::from_setting(text), None);
        }
    }
}
