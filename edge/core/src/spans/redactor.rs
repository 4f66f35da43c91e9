//! Keeps the credentials of a request out of its spans. The exporter masks the values of secret providers.

use std::{borrow::Cow, cell::RefCell, fmt, sync::Arc};

use http::{HeaderName, header::COOKIE};
use tidegate_policy::ExchangeRequest;

use super::settings::{ApiCredentials, ApiTracing};

/// The replacement that the semantic conventions prescribe.
pub(super) const REDACTED: &str = "REDACTED";

/// Parts of the names of headers, parameters and attributes whose values are credentials.
const SENSITIVE: [&str; 10] = [
    "auth",
    "cookie",
    "credential",
    "jwt",
    "key",
    "passw",
    "secret",
    "session",
    "signature",
    "token",
];
/// Shorter values would match everywhere. Under a sensitive name they are still redacted.
const VALUE_BYTES_MIN: usize = 6;
/// Bounds the work for a request with hundreds of cookies. Its other headers come first.
const VALUES_MAX: usize = 128;

/// Redacts values by their name, and wherever a policy has copied a value that had such a name.
pub struct Redactor {
    api: Arc<ApiCredentials>,
    values: RefCell<Vec<String>>,
}

impl Redactor {
    /// Learns the credentials of a request, before its plan removes them.
    #[must_use]
    pub fn of(request: &ExchangeRequest, tracing: &ApiTracing) -> Self {
        let redactor = Self {
            api: Arc::clone(&tracing.credentials),
            values: RefCell::default(),
        };
        let names = request
            .headers
            .names()
            .filter(|name| redactor.is_sensitive(&String::from_utf8_lossy(name)));
        let mut names: Vec<_> = names
            .filter_map(|name| HeaderName::from_bytes(name).ok())
            .collect();
        names.sort_by_key(|name| name == COOKIE);
        names.dedup();
        for name in &names {
            for value in request.headers.find_all(name) {
                redactor.learn(name.as_str(), &String::from_utf8_lossy(value));
            }
        }
        for parameter in request.query.parameters() {
            redactor.learn(
                &parameter.name,
                parameter.value.as_deref().unwrap_or_default(),
            );
        }
        redactor
    }

    /// Remembers `value` if `name` is sensitive, also without its scheme, or cookie by cookie.
    pub(super) fn learn(&self, name: &str, value: &str) {
        if !self.is_sensitive(name) {
            return;
        }
        let parts = value.split(';').map(|part| match name.ends_with("cookie") {
            true => part.split_once('=').map_or(part, |(_, value)| value),
            false => part.trim().split_once(' ').map_or(part, |(_, value)| value),
        });
        let mut values = self.values.borrow_mut();
        for part in parts
            .map(str::trim)
            .filter(|part| part.len() >= VALUE_BYTES_MIN)
        {
            if values.len() < VALUES_MAX && !values.iter().any(|known| known == part) {
                values.push(part.to_owned());
            }
        }
    }

    /// Redacts the value of a header or an attribute.
    pub(super) fn value<'t>(&self, name: &str, value: &'t str) -> Cow<'t, str> {
        // A document may hold credentials under any name.
        if self.is_sensitive(name) || value.trim_start().starts_with(['{', '<']) {
            return REDACTED.into();
        }
        match value
            .split_once('?')
            .filter(|(_, query)| query.contains('='))
        {
            Some((path, query)) => format!("{}?{}", self.text(path), self.query(query)).into(),
            None => self.text(value),
        }
    }

    /// Replaces the known credentials in a text, such as a path.
    #[must_use]
    pub fn text<'t>(&self, text: &'t str) -> Cow<'t, str> {
        let values = self.values.borrow();
        let properties = self
            .api
            .properties
            .iter()
            .filter(|value| value.len() >= VALUE_BYTES_MIN);
        let mut found: Vec<&String> = values
            .iter()
            .chain(properties)
            .filter(|value| text.contains(*value))
            .collect();
        // A value that contains another must not stay half readable.
        found.sort_by_key(|value| std::cmp::Reverse(value.len()));
        found.into_iter().fold(text.into(), |text, value| {
            text.replace(value, REDACTED).into()
        })
    }

    /// Keeps the names of a query and none of its values: any of them may be a credential.
    #[must_use]
    pub fn query(&self, query: &str) -> String {
        let parameters = query
            .split('&')
            .map(|parameter| match parameter.split_once('=') {
                Some((name, _)) => format!("{}={REDACTED}", self.text(name)),
                None => REDACTED.to_owned(),
            });
        parameters.collect::<Vec<_>>().join("&")
    }

    fn is_sensitive(&self, name: &str) -> bool {
        let lower = name.to_ascii_lowercase();
        let mut locations = self.api.key_locations.iter();
        SENSITIVE.iter().any(|word| lower.contains(word))
            || locations.any(|key| {
                key.header().is_some_and(|header| header == name) || key.parameter() == Some(name)
            })
    }
}

impl fmt::Debug for Redactor {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Redactor").finish_non_exhaustive()
    }
}
