//! Domains that an installation holds the hosts of its APIs to. Source: Gravitee APIM 4.6.

use std::{fmt, str::FromStr};

use serde_json::{Value, json};
use tidegate_model::{Notice, Violation};

/// Most domains, and the longest name of one (RFC 1035 §2.3.4).
const DOMAINS_MAX: usize = 100;
const NAME_CHARS_MAX: usize = 253;

/// Domains that HTTP listeners must stay in. Paths without a host get the first one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestrictedDomains(Vec<String>);

/// Text that names no domains.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected names such as api.example.com, separated by commas")]
pub struct InvalidDomains;

impl FromStr for RestrictedDomains {
    type Err = InvalidDomains;

    fn from_str(text: &str) -> Result<Self, InvalidDomains> {
        let domains = text.split(',').map(|domain| domain.trim().to_lowercase());
        let domains: Vec<String> = domains.filter(|domain| !domain.is_empty()).collect();
        let is_name = |domain: &String| {
            let (name, port) = split_port(domain);
            let is_port = port.is_none_or(|port| port.parse::<u16>().is_ok());
            let is_label = |label: &str| {
                !label.is_empty() && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
            };
            is_port && name.len() <= NAME_CHARS_MAX && name.split('.').all(is_label)
        };
        if domains.is_empty() || domains.len() > DOMAINS_MAX || !domains.iter().all(is_name) {
            return Err(InvalidDomains);
        }
        Ok(Self(domains))
    }
}

impl fmt::Display for RestrictedDomains {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0.join(","))
    }
}

impl RestrictedDomains {
    /// Gives the HTTP paths of a canonical document without a host the first domain, and marks one path as the one that
    /// consumers see, if none is. Hosts elsewhere are violations.
    pub(super) fn apply(&self, document: &mut Value) -> (Vec<Violation>, Vec<Notice>) {
        let (mut violations, mut notices) = (Vec::new(), Vec::new());
        let listeners = document.get_mut("listeners").and_then(Value::as_array_mut);
        for (index, listener) in listeners.into_iter().flatten().enumerate() {
            let is_http = listener.get("type").and_then(Value::as_str) == Some("http");
            let paths = listener.get_mut("paths").and_then(Value::as_array_mut);
            let Some(paths) = paths.filter(|_| is_http) else {
                continue;
            };
            for (position, path) in paths.iter_mut().enumerate() {
                let Some(path) = path.as_object_mut() else {
                    continue;
                };
                let place = format!("listeners[{index}].paths[{position}].host");
                let host = path.get("host").and_then(Value::as_str).unwrap_or_default();
                if host.is_empty() {
                    let first = &self.0[0];
                    let message = format!("set to {first}: APIs are restricted to domains here");
                    notices.push(Notice::new("host-restricted", place, message));
                    path.insert("host".to_owned(), json!(first));
                } else if !self.contain(host) {
                    let expected = format!("a host in {}", self.0.join(" or "));
                    violations.push(Violation::new(place, host, expected));
                }
            }
            let is_shown = |path: &Value| path.get("overrideAccess") == Some(&Value::Bool(true));
            if !paths.iter().any(is_shown)
                && let Some(first) = paths.first_mut().and_then(Value::as_object_mut)
            {
                first.insert("overrideAccess".to_owned(), json!(true));
            }
        }
        (violations, notices)
    }

    /// Whether a host is one of the domains or below one, on the same port.
    fn contain(&self, host: &str) -> bool {
        let host = host.to_lowercase();
        let (name, port) = split_port(&host);
        self.0.iter().any(|domain| {
            let (domain, domain_port) = split_port(domain);
            let below = name.strip_suffix(domain);
            port == domain_port && below.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
        })
    }
}

/// A host with its port; the usual ports are none.
fn split_port(host: &str) -> (&str, Option<&str>) {
    match host.rsplit_once(':') {
        Some((name, port)) => (
            name,
            Some(port).filter(|port| !matches!(*port, "80" | "443")),
        ),
        None => (host, None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_stay_in_the_domains_and_paths_without_one_get_the_first() {
        let domains: RestrictedDomains = "Example.com, other.test:8443".parse().unwrap();
        let mut document = json!({"listeners": [{"type": "http", "paths": [
            {"path": "/a/"},
            {"path": "/b/", "host": "API.example.com:443"},
            {"path": "/c/", "host": "a.other.test:8443"},
            {"path": "/d/", "host": "badexample.com"},
            {"path": "/e/", "host": "other.test"},
        ]}, {"type": "tcp", "hosts": ["elsewhere.test"]}]});
        let (violations, notices) = domains.apply(&mut document);
        let places: Vec<&str> = violations.iter().map(|one| one.path.as_str()).collect();
        assert_eq!(
            places,
            ["listeners[0].paths[3].host", "listeners[0].paths[4].host"]
        );
        assert_eq!(notices.len(), 1);
        let paths = &document["listeners"][0]["paths"];
        let first = json!({"path": "/a/", "host": "example.com", "overrideAccess": true});
        assert_eq!(paths[0], first);
        assert_eq!(paths[1].get("overrideAccess"), None);
        // What was sanitised once stays as it is.
        let before = document.clone();
        assert!(domains.apply(&mut document).1.is_empty());
        assert_eq!(document, before);
    }

    #[test]
    fn domains_are_names() {
        for text in [
            "",
            ",",
            "a b",
            "https://example.com",
            "example..com",
            "*.example.com",
        ] {
            assert_eq!(
                text.parse::<RestrictedDomains>(),
                Err(InvalidDomains),
                "{text}"
            );
        }
    }
}
