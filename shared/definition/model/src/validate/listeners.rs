//! Listeners and their entrypoints.

use std::{collections::BTreeSet, net::Ipv6Addr};

use super::{consent, messages::is_token};
use crate::{
    api::{Api, ApiKind, Entrypoint, HttpListener, Listener, ListenerKind, Qos},
    read::{JsonCursor, Label, ViolationCollector},
};

/// Maximum host name length in bytes (RFC 1035 §2.3.4).
const HOST_BYTES_MAX: usize = 255;
/// Maximum length of a host name label.
const LABEL_BYTES_MAX: usize = 63;
/// Maximum length of the first label of a Kafka host, which the gateway prefixes with
/// `broker-<id>-`.
const KAFKA_LABEL_BYTES_MAX: usize = 49;
/// Maximum size and slash count of a listener path. Conflicting prefixes are looked up at each
/// slash.
const PATH_BYTES_MAX: usize = 2048;
const PATH_SLASHES_MAX: usize = 100;

/// The API type, listener type and QoS levels that an entrypoint supports.
struct EntrypointInfo {
    id: &'static str,
    api: ApiKind,
    listener: ListenerKind,
    qos: &'static [Qos],
}

const ENTRYPOINTS: &[EntrypointInfo] = &[
    entrypoint_info(
        "http-proxy",
        ApiKind::Proxy,
        ListenerKind::Http,
        &[Qos::None, Qos::Auto, Qos::AtMostOnce, Qos::AtLeastOnce],
    ),
    entrypoint_info(
        "tcp-proxy",
        ApiKind::Proxy,
        ListenerKind::Tcp,
        &[Qos::None, Qos::Auto, Qos::AtMostOnce, Qos::AtLeastOnce],
    ),
    // Gravitee's management does not offer `none` here, but its gateways accept it.
    entrypoint_info(
        "http-get",
        ApiKind::Message,
        ListenerKind::Http,
        &[Qos::None, Qos::Auto, Qos::AtMostOnce, Qos::AtLeastOnce],
    ),
    entrypoint_info(
        "http-post",
        ApiKind::Message,
        ListenerKind::Http,
        &[Qos::None, Qos::Auto],
    ),
    entrypoint_info(
        "sse",
        ApiKind::Message,
        ListenerKind::Http,
        &[Qos::None, Qos::Auto, Qos::AtMostOnce, Qos::AtLeastOnce],
    ),
    entrypoint_info(
        "websocket",
        ApiKind::Message,
        ListenerKind::Http,
        &[Qos::None, Qos::Auto],
    ),
    entrypoint_info(
        "webhook",
        ApiKind::Message,
        ListenerKind::Subscription,
        &[Qos::None, Qos::Auto, Qos::AtMostOnce, Qos::AtLeastOnce],
    ),
    entrypoint_info(
        "native-kafka",
        ApiKind::Native,
        ListenerKind::Kafka,
        &[Qos::None, Qos::Auto, Qos::AtMostOnce, Qos::AtLeastOnce],
    ),
];

const fn entrypoint_info(
    id: &'static str,
    api: ApiKind,
    listener: ListenerKind,
    qos: &'static [Qos],
) -> EntrypointInfo {
    EntrypointInfo {
        id,
        api,
        listener,
        qos,
    }
}

pub(super) fn check(root: &JsonCursor<'_>, api: &Api, collector: &ViolationCollector) {
    if root.list("listeners", usize::MAX).is_empty() {
        root.missing("listeners", "at least one listener");
    }
    let mut seen = BTreeSet::new();
    for (index, listener) in api.listeners.iter().enumerate() {
        let path = format!("listeners[{index}]");
        let kind = listener.kind();
        let type_path = format!("{path}.type");
        if !seen.insert(kind) {
            collector.report_text(
                &type_path,
                kind.as_str(),
                "at most one listener of each type",
            );
        }
        if !allowed_listeners(api.kind).contains(&kind) {
            let names: Vec<_> = allowed_listeners(api.kind)
                .iter()
                .map(|kind| kind.as_str())
                .collect();
            let expected = format!(
                "{} for an API of type {}",
                names.join(" or "),
                api.kind.as_str()
            );
            collector.report_text(&type_path, kind.as_str(), expected);
        }
        check_entrypoints(api, listener, &path, collector);
        match listener {
            Listener::Http(http) => check_http(http, &path, collector),
            Listener::Tcp(tcp) => {
                if tcp.hosts.is_empty() {
                    collector.report_text(format!("{path}.hosts"), "", "at least one host");
                }
                for (i, host) in tcp.hosts.iter().enumerate() {
                    check_host_or_wildcard(host, &format!("{path}.hosts[{i}]"), collector);
                }
            }
            Listener::Kafka(kafka) => {
                if !kafka.host.is_empty() {
                    let path = format!("{path}.host");
                    check_host(&kafka.host, &path, KAFKA_LABEL_BYTES_MAX, collector);
                }
            }
            Listener::Route(route) => consent::check(api, route, &path, collector),
            Listener::Subscription(_) => {}
        }
    }
}

fn allowed_listeners(kind: ApiKind) -> &'static [ListenerKind] {
    match kind {
        ApiKind::Proxy => &[ListenerKind::Http, ListenerKind::Tcp, ListenerKind::Route],
        ApiKind::Message => &[ListenerKind::Http, ListenerKind::Subscription],
        ApiKind::Native => &[ListenerKind::Kafka],
        ApiKind::LlmProxy | ApiKind::McpProxy => &[ListenerKind::Http],
    }
}

fn check_entrypoints(api: &Api, listener: &Listener, path: &str, collector: &ViolationCollector) {
    if listener.entrypoints().is_empty() && listener.kind() != ListenerKind::Route {
        collector.report_text(format!("{path}.entrypoints"), "", "at least one entrypoint");
    }
    let mut seen = BTreeSet::new();
    for (index, entrypoint) in listener.entrypoints().iter().enumerate() {
        let path = format!("{path}.entrypoints[{index}]");
        if !entrypoint.kind.is_empty() && !seen.insert(&entrypoint.kind) {
            collector.report_text(
                format!("{path}.type"),
                &entrypoint.kind,
                "an entrypoint the listener does not have twice",
            );
        }
        check_entrypoint(api, listener.kind(), entrypoint, &path, collector);
    }
}

/// Unknown entrypoints are left to deployment: they may belong to a plugin this version does not have.
fn check_entrypoint(
    api: &Api,
    listener: ListenerKind,
    entrypoint: &Entrypoint,
    path: &str,
    collector: &ViolationCollector,
) {
    let Some(entrypoint_info) = ENTRYPOINTS
        .iter()
        .find(|entrypoint_info| entrypoint_info.id == entrypoint.kind)
    else {
        return;
    };
    let type_path = format!("{path}.type");
    if entrypoint_info.listener != listener {
        let expected = format!(
            "a {} listener for this entrypoint",
            entrypoint_info.listener.as_str()
        );
        collector.report_text(&type_path, &entrypoint.kind, expected);
    } else if entrypoint_info.api != api.kind {
        let expected = format!("an entrypoint for an API of type {}", api.kind.as_str());
        collector.report_text(&type_path, &entrypoint.kind, expected);
    }
    if api.kind == ApiKind::Message && !entrypoint_info.qos.contains(&entrypoint.qos) {
        let names: Vec<_> = entrypoint_info.qos.iter().map(|qos| qos.label()).collect();
        collector.report_text(
            format!("{path}.qos"),
            entrypoint.qos.label(),
            names.join(", "),
        );
    }
    if let Some(target) = &entrypoint.dead_letter_endpoint {
        let exists = api.endpoint_groups.iter().any(|group| {
            group.name == *target
                || group
                    .endpoints
                    .iter()
                    .any(|endpoint| endpoint.name == *target)
        });
        if !exists {
            let expected = "the name of an endpoint or endpoint group";
            collector.report_text(format!("{path}.dlq.endpoint"), target, expected);
        }
    }
}

fn check_http(listener: &HttpListener, path: &str, collector: &ViolationCollector) {
    if listener.paths.is_empty() {
        collector.report_text(format!("{path}.paths"), "", "at least one path");
    }
    for (index, entry) in listener.paths.iter().enumerate() {
        let path = format!("{path}.paths[{index}]");
        if !is_url_path(&entry.path) {
            let expected = "a URL path: no whitespace, control characters, '?', '#', ';', broken or needless % escapes";
            collector.report_text(format!("{path}.path"), &entry.path, expected);
        }
        let slashes = entry.path.matches('/').count();
        if entry.path.len() > PATH_BYTES_MAX || slashes > PATH_SLASHES_MAX {
            let expected = format!("at most {PATH_BYTES_MAX} bytes and {PATH_SLASHES_MAX} slashes");
            collector.report_text(format!("{path}.path"), &entry.path, expected);
        }
        if let Some(host) = &entry.host {
            let name = match host.rsplit_once(':') {
                Some((name, port)) if port.parse::<u16>().is_ok_and(|port| port > 0) => name,
                _ => host,
            };
            check_virtual_host(&name.to_lowercase(), &format!("{path}.host"), collector);
        }
    }
    check_cors(listener, path, collector);
}

fn check_cors(listener: &HttpListener, path: &str, collector: &ViolationCollector) {
    let Some(cors) = &listener.cors else { return };
    let lists = [
        ("allowMethods", &cors.allow_methods),
        ("allowHeaders", &cors.allow_headers),
        ("exposeHeaders", &cors.expose_headers),
    ];
    for (name, items) in lists {
        for (index, item) in items.iter().enumerate().filter(|(_, item)| !is_token(item)) {
            collector.report_text(
                format!("{path}.cors.{name}[{index}]"),
                item,
                "a name of a header or method, or *",
            );
        }
    }
}

/// Returns `true` for a raw URL path (RFC 3986 §3.3); non-ASCII letters are allowed. Edges never
/// match paths with needless escapes, escaped slashes or path parameters.
fn is_url_path(path: &str) -> bool {
    let is_needless = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~/\\;".contains(&byte);
    let mut rest = path;
    while let Some(index) = rest.find('%') {
        let digits = rest.get(index + 1..index + 3);
        let digits = digits.filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()));
        let escaped = digits.and_then(|digits| u8::from_str_radix(digits, 16).ok());
        if escaped.is_none_or(is_needless) {
            return false;
        }
        rest = &rest[index + 1..];
    }
    let is_forbidden = |c: char| {
        c.is_whitespace()
            || c.is_control()
            || matches!(c, '?' | '#' | ';' | '\\' | '"' | '<' | '>' | '^' | '`')
    };
    let is_dots = |segment: &str| segment == "." || segment == "..";
    !path.contains(is_forbidden) && !path.split('/').any(is_dots)
}

/// A host name, or an IPv6 literal in brackets. That must be canonical (RFC 5952), because hosts are compared as text.
fn check_virtual_host(host: &str, path: &str, collector: &ViolationCollector) {
    let Ok(address) = host.trim_matches(['[', ']']).parse::<Ipv6Addr>() else {
        return check_host_or_wildcard(host, path, collector);
    };
    let canonical = format!("[{address}]");
    if host != canonical {
        let expected = format!("an IPv6 address in brackets and canonical form, like {canonical}");
        collector.report_text(path, host, expected);
    }
}

/// A host name, which may start with `*.`.
fn check_host_or_wildcard(host: &str, path: &str, collector: &ViolationCollector) {
    // Such a wildcard would match IPv4 addresses.
    let is_numeric = |domain: &str| {
        domain
            .rsplit('.')
            .next()
            .is_some_and(|last| last.parse::<u8>().is_ok())
    };
    let domain = host.strip_prefix("*.").filter(|domain| !is_numeric(domain));
    check_host(domain.unwrap_or(host), path, LABEL_BYTES_MAX, collector);
}

/// A host name of lower-case labels (RFC 1123 §2.1), underscores allowed.
fn check_host(host: &str, path: &str, first_label_max: usize, collector: &ViolationCollector) {
    let is_label_byte =
        |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || matches!(b, b'-' | b'_');
    let is_label = |label: &str| {
        (1..=LABEL_BYTES_MAX).contains(&label.len())
            && label.bytes().all(is_label_byte)
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    if host.is_empty() || host.len() > HOST_BYTES_MAX || !host.split('.').all(is_label) {
        collector.report_text(
            path,
            host,
            "a host name: lower-case letters, digits, '-', '_' and dots",
        );
        return;
    }
    if host
        .split('.')
        .next()
        .is_some_and(|label| label.len() > first_label_max)
    {
        let expected = format!("a first label of at most {first_label_max} characters");
        collector.report_text(path, host, expected);
    }
}
