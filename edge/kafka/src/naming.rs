//! Host names of an API and its brokers. They derive only from the definition's host and the broker
//! IDs, so every edge advertises the same names.

/// Placeholder for the host of a definition.
const HOST: &str = "{host}";
/// Placeholder for the broker ID.
const ID: &str = "{id}";

/// Host name patterns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostPatterns {
    /// Prefix and suffix of the host in an API's bootstrap name.
    bootstrap: [Box<str>; 2],
    /// Text before the ID, between the ID and the host, and after the host.
    broker: [Box<str>; 3],
}

/// An invalid host name pattern.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("found {found:?}, expected {expected}")]
pub struct NamingError {
    /// The pattern.
    pub found: String,
    /// Description of a valid pattern.
    pub expected: &'static str,
}

/// A parsed host name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ParsedName<'a> {
    /// The host of a definition.
    pub(crate) host: &'a str,
    /// `None` for the API as a whole.
    pub(crate) node: Option<i32>,
}

impl Default for HostPatterns {
    fn default() -> Self {
        Self {
            bootstrap: ["".into(), "".into()],
            broker: ["broker-".into(), "-".into(), "".into()],
        }
    }
}

impl HostPatterns {
    /// Parses patterns such as `{host}.kafka.example.org` and
    /// `broker-{id}-{host}.kafka.example.org`.
    ///
    /// # Errors
    /// A pattern lacks a placeholder, or its names could not be parsed back.
    pub fn new(bootstrap: &str, broker: &str) -> Result<Self, NamingError> {
        let invalid = |found: &str, expected| NamingError {
            found: found.to_owned(),
            expected,
        };
        let lower = bootstrap.to_ascii_lowercase();
        let around = lower.split_once(HOST);
        let (before, after) = around.ok_or_else(|| {
            invalid(
                bootstrap,
                "a pattern with {host}, such as {host}.kafka.example.org",
            )
        })?;
        let expected = "a pattern with {id} and something between it and {host} behind it, such as \
                        broker-{id}-{host}.kafka.example.org";
        let lower = broker.to_ascii_lowercase();
        let parts = lower.split_once(ID).and_then(|(first, rest)| {
            let (between, last) = rest.split_once(HOST)?;
            let is_readable = between.starts_with(|first: char| !first.is_ascii_digit());
            is_readable.then_some([first, between, last])
        });
        let parts = parts.ok_or_else(|| invalid(broker, expected))?;
        Ok(Self {
            bootstrap: [before, after].map(Into::into),
            broker: parts.map(Into::into),
        })
    }

    /// The name of an API.
    #[must_use]
    pub fn bootstrap(&self, host: &str) -> String {
        let [before, after] = &self.bootstrap;
        format!("{before}{host}{after}")
    }

    /// The name of a broker.
    #[must_use]
    pub fn broker(&self, host: &str, node: i32) -> String {
        let [before, between, after] = &self.broker;
        format!("{before}{node}{between}{host}{after}")
    }

    /// Parses a lower-case name both as a broker and as an API. The result can be ambiguous; only
    /// the existing hosts decide.
    pub(crate) fn parse<'a>(
        &self,
        name: &'a str,
    ) -> impl Iterator<Item = ParsedName<'a>> + use<'a> {
        [self.parse_broker(name), self.parse_bootstrap(name)]
            .into_iter()
            .flatten()
    }

    fn parse_bootstrap<'a>(&self, name: &'a str) -> Option<ParsedName<'a>> {
        let [before, after] = &self.bootstrap;
        let host = name.strip_circumfix(&**before, &**after)?;
        Some(ParsedName { host, node: None })
    }

    fn parse_broker<'a>(&self, name: &'a str) -> Option<ParsedName<'a>> {
        let [before, between, after] = &self.broker;
        let rest = name.strip_circumfix(&**before, &**after)?;
        let digits = rest.find(|letter: char| !letter.is_ascii_digit())?;
        let (id, rest) = rest.split_at(digits);
        // Only the canonical form is accepted: 07 is not a broker ID.
        let node = id
            .parse()
            .ok()
            .filter(|node: &i32| node.to_string() == id)?;
        Some(ParsedName {
            host: rest.strip_prefix(&**between)?,
            node: Some(node),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_round_trip() {
        let patterns = [
            ("{host}", "broker-{id}-{host}"),
            (
                "{host}.kafka.example.org",
                "broker-{id}-{host}.kafka.example.org",
            ),
            ("kafka.{host}.local", "b{id}.{host}.local"),
        ];
        for (bootstrap, broker) in patterns {
            let naming = HostPatterns::new(bootstrap, broker).unwrap();
            let name = naming.bootstrap("orders");
            let api = ParsedName {
                host: "orders",
                node: None,
            };
            assert!(naming.parse(&name).any(|named| named == api), "{name}");
            for node in [0, 7, 1001, i32::MAX] {
                let name = naming.broker("orders", node);
                let broker = ParsedName {
                    host: "orders",
                    node: Some(node),
                };
                assert_eq!(naming.parse(&name).next(), Some(broker), "{name}");
            }
        }
    }

    #[test]
    fn other_names_are_no_brokers() {
        let naming = HostPatterns::default();
        for name in [
            "broker-x-orders",
            "broker-07-orders",
            "broker-99999999999-orders",
            "broker-1",
        ] {
            assert!(
                naming.parse(name).all(|named| named.node.is_none()),
                "{name}"
            );
        }
    }

    #[test]
    fn rejects_patterns_without_placeholders() {
        assert!(HostPatterns::new("kafka", "broker-{id}-{host}").is_err());
        for broker in [
            "{host}",
            "broker-{id}",
            "{id}{host}",
            "{host}-{id}",
            "{id}0{host}",
        ] {
            assert!(HostPatterns::new("{host}", broker).is_err(), "{broker}");
        }
    }
}
