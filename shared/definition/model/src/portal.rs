//! The manifest `Portal`: the appearance of an environment's developer portal, and where consumers reach its gateways.

use serde_json::Value;
use url::Url;

use crate::{
    Kind, TagSelector, Violation,
    api::{HttpPath, KafkaListener},
    document::PlainKind,
    limits,
    media::read_hash,
    read::{JsonCursor, Label, ViolationCollector},
    schema::{
        Shape::{List, Text},
        TEXTS, choice, flag, object,
    },
    webhook::read_url,
};

/// The name of the one portal that an environment has.
pub const PORTAL_NAME: &str = "default";
const TITLE_CHARS_MAX: usize = 100;
const DESCRIPTION_CHARS_MAX: usize = 1000;
const GATEWAYS_MAX: usize = 100;
/// Stands for the `host` of a Kafka listener.
const HOST: &str = "{host}";

/// The names and the validation of the kind.
pub const PORTAL: PlainKind = PlainKind {
    kind: Kind::Portal,
    validate: |spec| {
        let collector = ViolationCollector::default();
        let at = JsonCursor::root(spec, &collector);
        at.reject_undeclared(portal::SHAPE);
        Portal::read_at(&at);
        collector.finish(()).err().unwrap_or_default()
    },
};

/// The settings of a portal. Texts that are not set are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Portal {
    /// Its heading.
    pub title: String,
    /// Plain text.
    pub description: String,
    /// The hash of an image.
    pub logo: Option<String>,
    /// `#rrggbb`.
    pub primary_color: String,
    /// `#rrggbb`.
    pub header_color: String,
    /// Whether anonymous visitors see only the login.
    pub login_required: bool,
    /// In the order of preference.
    pub gateways: Vec<Gateway>,
    /// Where visitors reach it, for the links in e-mails.
    pub url: Option<Url>,
    /// Whether visitors can create accounts.
    pub registration: Registration,
}

/// Whether the visitors of a portal can create accounts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Registration {
    /// They cannot.
    #[default]
    Closed,
    /// An account is usable once its address is confirmed.
    Open,
    /// An administrator must also enable it.
    Approval,
}

impl Label for Registration {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("closed", Self::Closed),
        ("open", Self::Open),
        ("approval", Self::Approval),
    ];
}

/// The public addresses of edges that have the same sharding tags.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gateway {
    /// As on the edges.
    pub tags: TagSelector,
    /// For HTTP clients.
    pub url: Option<Url>,
    /// The header of API keys, if the edges have changed it.
    pub api_key_header: Option<String>,
    /// For Kafka clients with TLS.
    pub kafka: Option<KafkaAddress>,
    /// For Kafka clients without TLS.
    pub kafka_plain: Option<KafkaAddress>,
}

/// A bootstrap server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KafkaAddress {
    /// May contain `{host}`.
    pub host: String,
    /// For listeners that have no port.
    pub port: u16,
}

impl Portal {
    /// Reads a `spec` or a stored document.
    ///
    /// # Errors
    /// Lists every violation.
    pub fn read(document: &Value) -> Result<Self, Vec<Violation>> {
        let collector = ViolationCollector::default();
        let portal = Self::read_at(&JsonCursor::root(document, &collector));
        collector.finish(portal)
    }

    fn read_at(at: &JsonCursor<'_>) -> Self {
        let gateways = at.list("gateways", GATEWAYS_MAX);
        let registration = at.label("registration", Registration::Closed);
        if registration != Registration::Closed && at.field("url").is_none() {
            at.missing(
                "url",
                "the public address of the portal, for the links in e-mails",
            );
        }
        Self {
            url: at.field("url").and_then(|_| read_url(at, "url")),
            registration,
            title: at.text("title", TITLE_CHARS_MAX).unwrap_or_default(),
            description: at
                .text("description", DESCRIPTION_CHARS_MAX)
                .unwrap_or_default(),
            logo: read_hash(at, "logo"),
            primary_color: read_color(at, "primaryColor"),
            header_color: read_color(at, "headerColor"),
            login_required: at.is_set(portal::loginRequired),
            gateways: gateways.iter().filter_map(Gateway::read).collect(),
        }
    }
}

impl Gateway {
    fn read(at: &JsonCursor<'_>) -> Option<Self> {
        const ADDRESSES: [&str; 3] = ["url", "kafka", "kafkaPlain"];
        at.fields()?;
        at.reject_undeclared(gateway::SHAPE);
        if ADDRESSES.iter().all(|name| at.field(name).is_none()) {
            at.missing("url", "at least one of url, kafka and kafkaPlain");
        }
        let written = at.texts("tags", limits::TAGS, limits::NAME);
        // A stored portal can have `*` beside other tags, and must stay readable.
        let tags = TagSelector::parse_setting(&written).or_else(|_| TagSelector::parse(&written));
        if let (Err(error), Some(field)) = (&tags, at.field("tags")) {
            field.fail(format!("the tags of edges: {error}"));
        }
        let url = at.field("url").and_then(|field| {
            let url = read_url(at, "url")?;
            if url.query().is_some() || url.fragment().is_some() {
                field.fail("a URL without a query and a fragment");
            }
            Some(url)
        });
        let is_token = |text: &str| text.chars().all(|c| is_name_char(c) && c != '.');
        Some(Self {
            tags: tags.ok()?,
            url,
            api_key_header: read_with(at, "apiKeyHeader", "a header name", |text| {
                is_token(text).then(|| text.to_owned())
            }),
            kafka: read_with(
                at,
                "kafka",
                "a name with {host} and a port, such as {host}.kafka.example.org:9092",
                |text| KafkaAddress::parse(text).filter(|address| address.host.contains(HOST)),
            ),
            kafka_plain: read_with(
                at,
                "kafkaPlain",
                "a host and a port, such as kafka.example.org:9092",
                KafkaAddress::parse,
            ),
        })
    }
}

impl KafkaAddress {
    fn parse(text: &str) -> Option<Self> {
        let (host, port) = text.rsplit_once(':')?;
        let is_ipv6 = host.starts_with('[') && url::Host::parse(host).is_ok();
        let is_name = !host.is_empty() && host.replace(HOST, "").chars().all(is_name_char);
        let port = port.parse().ok().filter(|port| *port > 0)?;
        (is_ipv6 || is_name).then(|| Self {
            host: host.to_owned(),
            port,
        })
    }

    /// Returns `host:port` of an API.
    #[must_use]
    pub fn of(&self, listener: &KafkaListener) -> String {
        let host = self.host.replace(HOST, &listener.host);
        format!("{host}:{}", listener.port.unwrap_or(self.port))
    }
}

/// How a client calls one path of an API. The URLs have no slash at the end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpAddress {
    /// With the virtual host, if the path has one.
    pub url: String,
    /// The URL on the gateway, and the `Host` to send there, for a virtual host that clients may not be able to resolve.
    pub through_gateway: Option<(String, String)>,
}

impl HttpAddress {
    /// Returns the address of `path` on the gateway at `base`. Without a gateway only a virtual host has one.
    #[must_use]
    pub fn of(base: Option<&Url>, path: &HttpPath) -> Option<Self> {
        let join = |base: &Url| {
            let mut url = base.clone();
            url.set_path(&[base.path().trim_end_matches('/'), &path.path].concat());
            url.as_str().trim_end_matches('/').to_owned()
        };
        let Some(host) = &path.host else {
            return base.map(|base| Self {
                url: join(base),
                through_gateway: None,
            });
        };
        // A wildcard cannot be called.
        let host = host.replace('*', "www");
        let scheme = base.map_or("https", Url::scheme);
        let mut direct = Url::parse(&format!("{scheme}://{host}")).ok()?;
        let base = base.filter(|_| !path.override_access);
        if let Some(base) = base.filter(|_| !host.contains(':')) {
            direct.set_port(base.port()).ok()?;
        }
        Some(Self {
            url: join(&direct),
            through_gateway: base
                .filter(|base| base.origin() != direct.origin())
                .map(|base| (join(base), host.clone())),
        })
    }
}

fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.')
}

fn read_color(at: &JsonCursor<'_>, name: &str) -> String {
    let color = read_with(at, name, "a colour such as '#0b7285'", |text| {
        let digits = text.strip_prefix('#')?;
        let is_valid = digits.len() == 6 && digits.chars().all(|c| c.is_ascii_hexdigit());
        is_valid.then(|| text.to_ascii_lowercase())
    });
    color.unwrap_or_default()
}

/// Parses an optional text, which is reported if `parse` rejects it.
fn read_with<T>(
    at: &JsonCursor<'_>,
    name: &str,
    expected: &str,
    parse: impl Fn(&str) -> Option<T>,
) -> Option<T> {
    let field = at.field(name)?;
    let text = field.as_text(limits::SHORT_TEXT)?;
    let parsed = parse(text.trim()).filter(|_| !text.trim().is_empty());
    if parsed.is_none() {
        field.fail(expected);
    }
    parsed
}

object! {
    portal {
        /// The heading of the portal.
        title: Text,
        /// The text below the heading.
        description: Text,
        /// The hash of an uploaded image.
        logo: Text,
        /// The colour of buttons and links, as `#rrggbb`.
        primaryColor: Text,
        /// The colour of the header, as `#rrggbb`.
        headerColor: Text,
        /// Whether anonymous visitors see only the login.
        loginRequired: flag(false),
        /// Whether visitors can create accounts by e-mail. With `approval`, an administrator must enable each account.
        registration: choice::<Registration>(),
        /// The public address of the portal's server, such as `https://developers.example.org`. The links in e-mails lead there, so
        /// registration and password resets need it.
        url: Text,
        /// The public addresses of the edges, in the order of preference.
        gateways: List(&gateway::SHAPE),
    }

    gateway {
        /// The sharding tags of these edges, as in their `--tags`. Without any they serve only untagged APIs, and with `*` all.
        tags: TEXTS,
        /// The base URL for HTTP clients.
        url: Text,
        /// The header of API keys, if the edges have changed it.
        apiKeyHeader: Text,
        /// The bootstrap server for Kafka clients with TLS, such as `{host}.kafka.example.org:9092`.
        kafka: Text,
        /// The bootstrap server for Kafka clients without TLS.
        kafkaPlain: Text,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn reports_each_invalid_field() {
        let spec = json!({
            "primaryColor": "red",
            "gateways": [
                {"tags": ["a", "!a"], "url": "https://example.org/?x"},
                {"kafka": "example.org:9092", "kafkaPlain": "a b:1", "apiKeyHeader": "a: b"},
                {},
            ],
        });
        let violations = (PORTAL.validate)(&spec);
        let paths: Vec<_> = violations.iter().map(|one| one.path.as_str()).collect();
        let expected = "primaryColor gateways[0].tags gateways[0].url gateways[1].apiKeyHeader \
                        gateways[1].kafka gateways[1].kafkaPlain gateways[2].url";
        assert_eq!(paths.join(" "), expected);
    }

    #[test]
    fn a_virtual_host_replaces_the_host_of_the_gateway() {
        let base = Url::parse("http://10.0.0.1:8082/").unwrap();
        let address = |base, host: Option<&str>, override_access| {
            let path = HttpPath {
                path: "/a b/".to_owned(),
                host: host.map(str::to_owned),
                override_access,
            };
            HttpAddress::of(base, &path).map(|found| (found.url, found.through_gateway.is_some()))
        };
        let url = |url: &str, has_host| Some((format!("{url}/a%20b"), has_host));
        let (base, host) = (Some(&base), Some("shop.test"));
        assert_eq!(
            address(base, None, false),
            url("http://10.0.0.1:8082", false)
        );
        assert_eq!(
            address(base, host, false),
            url("http://shop.test:8082", true)
        );
        assert_eq!(address(base, host, true), url("http://shop.test", false));
        assert_eq!(address(None, host, false), url("https://shop.test", false));
        assert_eq!(address(None, None, false), None);
    }
}
