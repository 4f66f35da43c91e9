//! What a rule changes in requests and responses.

use serde::{Deserialize, Serialize};

use super::{
    backend::{Upstream, route_upstream},
    declare::{PORT, PROTOCOL, manifest_structs},
    ports::PortProtocol,
    validate::{ITEMS_MAX, Location, Validate},
};
use crate::{
    limits,
    schema::{
        Shape::{Integer, List, Text},
        TEXTS, flag, integer, object,
    },
};

const MIRRORS_MAX: usize = 16;
const U32_MAX: i64 = 4_294_967_295;
const RESERVED_HEADERS: [&str; 8] = [
    "connection",
    "content-length",
    "keep-alive",
    "proxy-connection",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

manifest_structs! {
    /// The filters of a rule or a backend.
    pub struct Filters => route_filters {
        /// Changes the headers of the request.
        pub request_headers: HeaderChanges => requestHeaders: route_headers::SHAPE,
        /// Changes the headers of the response.
        pub response_headers: HeaderChanges => responseHeaders: route_headers::SHAPE,
        /// Responds with a redirect, and calls no backend.
        pub redirect: Option<Redirect> => redirect: route_redirect::SHAPE,
        /// Changes the host or the path that the backend gets.
        pub rewrite: Option<Rewrite> => rewrite: route_rewrite::SHAPE,
        /// Up to 16 servers that get a copy of the request. Their responses are ignored.
        pub mirrors: Vec<Mirror> => mirrors: List(&route_mirror::SHAPE),
    }

    /// Changes to headers other than the framing and hop-by-hop ones.
    pub struct HeaderChanges => route_headers {
        /// Headers that replace those of the same name.
        pub set: Vec<Header> => set: List(&route_header::SHAPE),
        /// Headers that follow those of the same name.
        pub add: Vec<Header> => add: List(&route_header::SHAPE),
        /// The names of headers to remove.
        pub remove: Vec<String> => remove: TEXTS,
    }

    /// A header to set or add.
    pub struct Header => route_header {
        /// The name, which cannot be that of a framing or hop-by-hop header.
        pub name: String => name: Text.required(),
        /// The value, as literal text.
        pub value: String => value: Text,
    }

    /// A response that sends the client elsewhere.
    pub struct Redirect => route_redirect {
        /// The scheme. By default it is that of the request.
        pub scheme: Option<PortProtocol> => scheme: PROTOCOL,
        /// The host. By default it is that of the request.
        pub host: Option<String> => host: Text,
        /// The port. By default it is the usual one of `scheme` if that is set, or else the gateway's.
        pub port: Option<u16> => port: PORT,
        /// Exactly one change of the path.
        pub path: Option<PathChange> => path: route_path_change::SHAPE,
        /// The status: 301, 302, 303, 307 or 308.
        pub status: Option<u16> => status: integer(301..=308, 302),
    }

    /// A change of the URL that a backend gets.
    pub struct Rewrite => route_rewrite {
        /// The new `Host` header.
        pub host: Option<String> => host: Text,
        /// Exactly one change of the path.
        pub path: Option<PathChange> => path: route_path_change::SHAPE,
    }

    /// A server that gets copies of requests.
    pub struct Mirror => route_mirror {
        /// Where the copies go.
        pub upstream: Upstream => upstream: route_upstream::SHAPE.required(),
        /// The share of the requests that is copied. By default all are.
        pub fraction: Option<Fraction> => fraction: route_fraction::SHAPE,
    }

    /// A share from 0 to 1.
    pub struct Fraction => route_fraction {
        /// How many requests are copied.
        pub numerator: u32 => numerator: integer(0..=U32_MAX, 0),
        /// Out of how many requests they are taken.
        pub denominator: u32 => denominator: Integer(1, U32_MAX).required(),
    }

    /// The cross-origin settings of a rule.
    pub struct RouteCors => route_cors {
        /// Origins, which can have a wildcard host as in `https://*.example.org`, or `*`.
        pub allow_origins: Vec<String> => allowOrigins: TEXTS,
        /// The methods that scripts can use, or `*`.
        pub allow_methods: Vec<String> => allowMethods: TEXTS,
        /// The request headers that scripts can send, or `*`.
        pub allow_headers: Vec<String> => allowHeaders: TEXTS,
        /// The response headers that scripts can read.
        pub expose_headers: Vec<String> => exposeHeaders: TEXTS,
        /// Whether browsers can send cookies and other credentials.
        pub allow_credentials: bool => allowCredentials: flag(false),
        /// Seconds for which a browser can cache a preflight response.
        pub max_age_seconds: Option<u32> => maxAgeSeconds: Integer(0, U32_MAX),
    }
}

/// A replacement in a path. It is empty, or begins with a slash.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PathChange {
    /// Replaces the whole path.
    Full(String),
    /// Replaces the matched prefix.
    Prefix(String),
}

object! {
    route_path_change {
        /// Replaces the whole path.
        full: Text,
        /// Replaces the matched prefix. The rule cannot have an `exact` or `regex` path then.
        prefix: Text,
    }
}

impl Filters {
    /// `has_prefix` says whether the rule matches paths only by prefix.
    pub(super) fn validate(&self, at: &Location<'_>, has_prefix: bool) {
        self.request_headers.validate(&at.field("requestHeaders"));
        self.response_headers.validate(&at.field("responseHeaders"));
        if let Some(Redirect {
            host, path, status, ..
        }) = &self.redirect
        {
            check_url(
                &at.field("redirect"),
                host.as_deref(),
                path.as_ref(),
                has_prefix,
            );
            if let Some(status @ 304..=306) = *status {
                at.field("redirect.status")
                    .fail(status, "301, 302, 303, 307 or 308");
            }
        }
        if let Some(Rewrite { host, path }) = &self.rewrite {
            check_url(
                &at.field("rewrite"),
                host.as_deref(),
                path.as_ref(),
                has_prefix,
            );
            if self.redirect.is_some() {
                at.field("rewrite")
                    .fail("", "either `redirect` or `rewrite`, not both");
            }
        }
        for (at, mirror) in at.list("mirrors", &self.mirrors, MIRRORS_MAX) {
            mirror.upstream.validate(&at.field("upstream"));
            if let Some(fraction) = &mirror.fraction
                && fraction.numerator > fraction.denominator
            {
                at.field("fraction.numerator")
                    .fail(fraction.numerator, "at most the denominator");
            }
        }
    }
}

fn check_url(at: &Location<'_>, host: Option<&str>, path: Option<&PathChange>, has_prefix: bool) {
    if let Some(host) = host {
        at.field("host").host(host);
    }
    let (at, path, fits) = match path {
        Some(PathChange::Full(path)) => (at.field("path.full"), path, true),
        Some(PathChange::Prefix(path)) => (at.field("path.prefix"), path, has_prefix),
        None => return,
    };
    at.require(
        fits,
        path,
        "this field only in a rule that matches paths by `prefix`",
    );
    if !path.is_empty() {
        at.url_path(path);
    }
}

impl Validate for HeaderChanges {
    fn validate(&self, at: &Location<'_>) {
        for (field, headers) in [("set", &self.set), ("add", &self.add)] {
            for (at, header) in at.list(field, headers, ITEMS_MAX) {
                check_header_name(&at.field("name"), &header.name);
                at.field("value").header_value(&header.value);
            }
        }
        for (at, name) in at.list("remove", &self.remove, ITEMS_MAX) {
            check_header_name(&at, name);
        }
    }
}

/// Returns whether `name` is that of a framing or hop-by-hop header, which only the edge sets.
#[must_use]
pub fn is_reserved_header(name: &str) -> bool {
    RESERVED_HEADERS
        .iter()
        .any(|one| one.eq_ignore_ascii_case(name))
}

fn check_header_name(at: &Location<'_>, name: &str) {
    at.token(name);
    at.require(
        !is_reserved_header(name),
        name,
        "a header other than the framing and hop-by-hop ones",
    );
}

impl Validate for RouteCors {
    fn validate(&self, at: &Location<'_>) {
        for (at, origin) in at.list("allowOrigins", &self.allow_origins, ITEMS_MAX) {
            at.require(
                origin == "*" || is_origin(origin),
                origin,
                "`*`, or an origin without a path, such as https://*.example.org",
            );
        }
        for (field, names) in [
            ("allowMethods", &self.allow_methods),
            ("allowHeaders", &self.allow_headers),
            ("exposeHeaders", &self.expose_headers),
        ] {
            for (at, name) in at.list(field, names, ITEMS_MAX) {
                at.token(name);
            }
        }
    }
}

fn is_origin(text: &str) -> bool {
    let Some(("http" | "https", authority)) = text.split_once("://") else {
        return false;
    };
    let (host, port) = authority.split_once(':').unwrap_or((authority, "80"));
    let is_label = |label: &str| {
        !label.is_empty()
            && label
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    };
    text.len() <= limits::NAME
        && port.parse::<u16>().is_ok()
        && (host == "*" || host.trim_prefix("*.").split('.').all(is_label))
}
