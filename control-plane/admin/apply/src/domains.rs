//! Restricts the hosts of APIs to configured domains. Source: Gravitee APIM 4.6.

use std::{fmt, str::FromStr};

use serde_json::{Value, json};
use tidegate_model::{Notice, NoticeCode, Violation};

/// Maximum number of domains, and maximum length of one (RFC 1035 §2.3.4).
const DOMAINS_MAX: usize = 100;
const NAME_CHARS_MAX: usize = 253;

/// Domains that HTTP listeners are restricted to. Paths without a host get the first one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestrictedDomains(Vec<String>);

/// Error parsing a list of domains.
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
    /// Sets the first domain on HTTP paths without a host, and sets `overrideAccess` on the first
    /// path if none has it. Hosts outside the domains are violations.
    pub(crate) fn apply(&self, document: &mut Value) -> (Vec<Violation>, Vec<Notice>) {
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
                let location = format!("listeners[{index}].paths[{position}].host");
                let host = path.get("host").and_then(Value::as_str).unwrap_or_default();
                if host.is_empty() {
                    let first = &self.0[0];
                    let message = format!("set to {first}: APIs are restricted to domains here");
                    notices.push(Notice::new(NoticeCode::HostRestricted, location, message));
                    path.insert("host".to_owned(), json!(first));
                } else if !self.contains(host) {
                    let expected = format!("a host in {}", self.0.join(" or "));
                    violations.push(Violation::new(location, host, expected));
                }
            }
            let overrides_access =
                |path: &Value| path.get("overrideAccess") == Some(&Value::Bool(true));
            if !paths.iter().any(overrides_access)
                && let Some(first) = paths.first_mut().and_then(Value::as_object_mut)
            {
                first.insert("overrideAccess".to_owned(), json!(true));
            }
        }
        (violations, notices)
    }

    /// Returns whether `host` is one of the domains or a subdomain, on the same port.
    fn contains(&self, host: &str) -> bool {
        let host = host.to_lowercase();
        let (name, port) = split_port(&host);
        self.0.iter().any(|domain| {
            let (domain, domain_port) = split_port(domain);
            let below = name.strip_suffix(domain);
            port == domain_port && below.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
        })
    }
}

/// Splits a host from its port. Ports 80 and 443 count as none.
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
    fn restricts_hosts_and_defaults_to_first_domain() {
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
        // Sanitising is idempotent.
        let before = document.clone();
        assert!(domains.apply(&mut document).1.is_empty());
        assert_eq!(document, before);
    }

    #[test]
    fn validates_domain_names() {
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
