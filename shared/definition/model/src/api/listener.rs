//! Listeners, which accept clients, and their entrypoints.

use serde_json::Value;

use super::{
    fields::{cors, dead_letters, entrypoint, http_path, listener},
    route_listener::RouteListener,
};
use crate::{
    limits,
    read::{JsonCursor, Label},
};

/// Where an API accepts clients.
#[derive(Clone, Debug, PartialEq)]
pub enum Listener {
    /// HTTP, on paths and virtual hosts.
    Http(HttpListener),
    /// Subscriptions of push plans: Tidegate calls the consumer.
    Subscription(SubscriptionListener),
    /// TCP with TLS, routed by SNI.
    Tcp(TcpListener),
    /// Kafka with TLS, routed by SNI.
    Kafka(KafkaListener),
    /// HTTP, through the routes that name the API.
    Route(RouteListener),
}

/// An HTTP listener.
#[derive(Clone, Debug, PartialEq)]
pub struct HttpListener {
    /// The paths it accepts, normalised.
    pub paths: Vec<HttpPath>,
    /// Patterns such as `/products/:id`, for analytics only.
    pub path_mappings: Vec<String>,
    /// Cross-origin rules; `None` when absent or disabled.
    pub cors: Option<Cors>,
    /// Servers of the gateway it may bind to; empty means all.
    pub servers: Vec<String>,
    /// Its entrypoints.
    pub entrypoints: Vec<Entrypoint>,
}

/// One path an HTTP listener accepts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpPath {
    /// The path with a slash at both ends and no repeated slashes.
    pub path: String,
    /// The virtual host, with an optional port; `None` matches every host.
    pub host: Option<String>,
    /// Whether it is the one shown to consumers.
    pub override_access: bool,
}

/// Cross-origin rules of an HTTP listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cors {
    /// Origins, `*`, or regular expressions.
    pub allow_origin: Vec<String>,
    /// Request headers scripts may send.
    pub allow_headers: Vec<String>,
    /// Methods scripts may use.
    pub allow_methods: Vec<String>,
    /// Response headers scripts may read.
    pub expose_headers: Vec<String>,
    /// Preflight cache lifetime in seconds; `None` omits the header.
    pub max_age_seconds: Option<u32>,
    /// Whether credentials are allowed.
    pub allow_credentials: bool,
    /// Whether a preflight request runs through the policies.
    pub run_policies: bool,
}

/// A listener for push plans.
#[derive(Clone, Debug, PartialEq)]
pub struct SubscriptionListener {
    /// Servers of the gateway; empty means all.
    pub servers: Vec<String>,
    /// How messages are delivered.
    pub entrypoints: Vec<Entrypoint>,
}

/// A TCP listener.
#[derive(Clone, Debug, PartialEq)]
pub struct TcpListener {
    /// TLS server names, lower case.
    pub hosts: Vec<String>,
    /// Servers of the gateway; empty means all.
    pub servers: Vec<String>,
    /// Its entrypoints.
    pub entrypoints: Vec<Entrypoint>,
}

/// A Kafka listener.
#[derive(Clone, Debug, PartialEq)]
pub struct KafkaListener {
    /// The host prefix, lower case.
    pub host: String,
    /// The advertised port; `None` uses the gateway's.
    pub port: Option<u16>,
    /// Servers of the gateway; empty means all.
    pub servers: Vec<String>,
    /// Its entrypoints.
    pub entrypoints: Vec<Entrypoint>,
}

/// The client-facing connector of a listener.
#[derive(Clone, Debug, PartialEq)]
pub struct Entrypoint {
    /// The connector: `http-proxy`, `sse` …
    pub kind: String,
    /// The delivery guarantee of message APIs.
    pub qos: Qos,
    /// Whether users, and anonymous streams, each get all messages.
    pub separates_callers: bool,
    /// The endpoint or group that takes messages which cannot be delivered.
    pub dead_letter_endpoint: Option<String>,
    /// The failures after which they go there, unchecked; null if it is absent.
    pub dead_letter_on: Value,
    /// The connector's own configuration.
    pub configuration: Value,
}

/// Message delivery guarantee.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Qos {
    /// No acknowledgement, newest messages only.
    None,
    /// Acknowledged automatically: may lose or repeat.
    #[default]
    Auto,
    /// Acknowledged before delivery.
    AtMostOnce,
    /// Acknowledged after delivery.
    AtLeastOnce,
}

impl Qos {
    /// Whether it promises that messages are not lost, or that they are not repeated.
    pub fn is_strict(self) -> bool {
        matches!(self, Self::AtMostOnce | Self::AtLeastOnce)
    }

    /// The canonical name.
    pub fn as_str(self) -> &'static str {
        self.label()
    }
}

impl Label for Qos {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("none", Self::None),
        ("auto", Self::Auto),
        ("at-most-once", Self::AtMostOnce),
        ("at-least-once", Self::AtLeastOnce),
    ];
}

/// The types of listeners.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ListenerKind {
    /// See [`Listener::Http`].
    Http,
    /// See [`Listener::Subscription`].
    Subscription,
    /// See [`Listener::Tcp`].
    Tcp,
    /// See [`Listener::Kafka`].
    Kafka,
    /// See [`Listener::Route`].
    Route,
}

impl Label for ListenerKind {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("http", Self::Http),
        ("subscription", Self::Subscription),
        ("tcp", Self::Tcp),
        ("kafka", Self::Kafka),
        ("route", Self::Route),
    ];
}

impl ListenerKind {
    /// The canonical name.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.label()
    }
}

impl Listener {
    /// The type of the listener.
    #[must_use]
    pub fn kind(&self) -> ListenerKind {
        match self {
            Self::Http(_) => ListenerKind::Http,
            Self::Subscription(_) => ListenerKind::Subscription,
            Self::Tcp(_) => ListenerKind::Tcp,
            Self::Kafka(_) => ListenerKind::Kafka,
            Self::Route(_) => ListenerKind::Route,
        }
    }

    /// The entrypoints of the listener.
    #[must_use]
    pub fn entrypoints(&self) -> &[Entrypoint] {
        match self {
            Self::Http(listener) => &listener.entrypoints,
            Self::Subscription(listener) => &listener.entrypoints,
            Self::Tcp(listener) => &listener.entrypoints,
            Self::Kafka(listener) => &listener.entrypoints,
            Self::Route(_) => &[],
        }
    }

    pub(crate) fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        let Some(kind) = at.optional_label::<ListenerKind>("type") else {
            if at.field(&listener::r#type).is_none() {
                at.missing(&listener::r#type, &ListenerKind::names());
            }
            return None;
        };
        let servers = at.texts(
            &listener::servers,
            limits::LISTENER_ITEMS,
            limits::SHORT_TEXT,
        );
        let entrypoints: Vec<_> = at
            .list(&listener::entrypoints, limits::ENTRYPOINTS)
            .iter()
            .filter_map(Entrypoint::read)
            .collect();
        Some(match kind {
            ListenerKind::Http => Self::Http(HttpListener {
                paths: at
                    .list(&listener::paths, limits::PATHS)
                    .iter()
                    .filter_map(HttpPath::read)
                    .collect(),
                path_mappings: at.texts(
                    &listener::pathMappings,
                    limits::LISTENER_ITEMS,
                    limits::URL,
                ),
                cors: at.field(&listener::cors).and_then(|cors| Cors::read(&cors)),
                servers,
                entrypoints,
            }),
            ListenerKind::Subscription => Self::Subscription(SubscriptionListener {
                servers,
                entrypoints,
            }),
            ListenerKind::Route => Self::Route(RouteListener::read(at)),
            ListenerKind::Tcp => Self::Tcp(TcpListener {
                hosts: at.texts(&listener::hosts, limits::PATHS, limits::SHORT_TEXT),
                servers,
                entrypoints,
            }),
            ListenerKind::Kafka => Self::Kafka(KafkaListener {
                host: at.required_text(&listener::host, limits::SHORT_TEXT),
                port: u16::try_from(at.unsigned(&listener::port, 1..=65_535, 0))
                    .ok()
                    .filter(|port| *port > 0),
                servers,
                entrypoints,
            }),
        })
    }
}

impl HttpPath {
    fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        let path = at.text(&http_path::path, limits::URL).unwrap_or_default();
        Some(Self {
            path: normalize_path(&path),
            host: at
                .text(&http_path::host, limits::SHORT_TEXT)
                .filter(|host| !host.trim().is_empty()),
            override_access: at.is_set(http_path::overrideAccess),
        })
    }
}

/// Adds a slash at both ends and collapses repeated slashes.
#[must_use]
pub fn normalize_path(path: &str) -> String {
    let mut normal = String::with_capacity(path.len() + 2);
    normal.push('/');
    for character in path.trim().chars().chain(['/']) {
        if character != '/' || !normal.ends_with('/') {
            normal.push(character);
        }
    }
    normal
}

impl Cors {
    fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        if !at.is_set(cors::enabled) {
            return None;
        }
        let list = |name| at.texts(name, limits::LISTENER_ITEMS, limits::SHORT_TEXT);
        let max_age = at.signed(cors::maxAge);
        Some(Self {
            allow_origin: list(&cors::allowOrigin),
            allow_headers: list(&cors::allowHeaders),
            allow_methods: list(&cors::allowMethods),
            expose_headers: list(&cors::exposeHeaders),
            max_age_seconds: u32::try_from(max_age).ok(),
            allow_credentials: at.is_set(cors::allowCredentials),
            run_policies: at.is_set(cors::runPolicies),
        })
    }
}

impl Entrypoint {
    fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        let dead_letter = at.field(&entrypoint::dlq);
        Some(Self {
            kind: at.required_text(&entrypoint::r#type, limits::NAME),
            qos: at.label(&entrypoint::qos, Qos::default()),
            separates_callers: at.is_set(entrypoint::separateCallers),
            dead_letter_on: dead_letter
                .as_ref()
                .map_or(Value::Null, |dlq| dlq.value()["on"].clone()),
            dead_letter_endpoint: dead_letter
                .and_then(|dlq| dlq.text(&dead_letters::endpoint, limits::NAME)),
            configuration: at.object(&entrypoint::configuration),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::normalize_path;

    #[test]
    fn paths_get_a_slash_at_both_ends_and_none_twice() {
        for (path, normal) in [
            ("", "/"),
            ("/", "/"),
            ("a", "/a/"),
            ("//a///b", "/a/b/"),
            ("/a/", "/a/"),
        ] {
            assert_eq!(normalize_path(path), normal, "{path:?}");
        }
    }
}
