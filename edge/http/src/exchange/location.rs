//! Maps URLs in headers between the API and its endpoint: `Location`, so that clients do not leave the edge, and the
//! `Destination` of WebDAV.

use http::{
    HeaderName, HeaderValue, Method,
    header::{HOST, LOCATION},
    uri::Authority,
};
use tidegate_policy::{ExchangeRequest, Headers};

use super::worker_snapshot::Route;
use crate::endpoint::{CompiledEndpoint, Destination};

static DESTINATION: HeaderName = HeaderName::from_static("destination");

/// The request as its client has sent it.
pub(super) struct ClientUrl<'a> {
    /// That of the connection.
    pub(super) scheme: &'static str,
    pub(super) headers: &'a Headers,
    pub(super) host: &'a str,
    /// The path after the API's.
    pub(super) path_info: &'a str,
}

impl<'a> ClientUrl<'a> {
    pub(super) fn of(request: &'a ExchangeRequest) -> Self {
        Self {
            scheme: request.scheme,
            headers: &request.headers,
            host: request.authority.as_ref().map_or("", Authority::as_str),
            path_info: request.path.info(),
        }
    }
}

/// Changes the `Location` of a response from `endpoint`, if it has one that clients could not use.
pub(super) fn map_location(
    response: &mut Headers,
    route: &Route<'_>,
    endpoint: &CompiledEndpoint,
    client: &ClientUrl<'_>,
) {
    let location = response.find_text(&LOCATION);
    let mapped = location.and_then(|url| map_url(url, route, endpoint, client));
    set_location(response, mapped);
}

/// Returns the spelling for clients of a URL in a response from `endpoint`, unless that is the same.
pub(super) fn map_url(
    url: &str,
    route: &Route<'_>,
    endpoint: &CompiledEndpoint,
    client: &ClientUrl<'_>,
) -> Option<String> {
    Mapping::of(route, endpoint, client).apply(url, |path| is_other_api(route, client, path))
}

/// As [`map_url`], for a call for which a step has chosen the path `sent`.
pub(super) fn map_routed_url(
    url: &str,
    route: &Route<'_>,
    destination: &Destination<'_>,
    sent: &str,
    client: &ClientUrl<'_>,
) -> Option<String> {
    let mut mapping = Mapping::of(route, &destination.endpoint, client);
    if let Some((target, path)) = &destination.target_override {
        let tls = target.options().tls.as_ref();
        mapping.target_has_tls = tls.is_some();
        mapping.server_name = tls.and_then(|tls| tls.server_name.as_deref());
        mapping.target_host = target.authority().to_str().unwrap_or_default();
        mapping.target_path = path.base();
    }
    mapping.apply_routed(url, sent, |path| is_other_api(route, client, path))
}

fn is_other_api(route: &Route<'_>, client: &ClientUrl<'_>, path: &str) -> bool {
    let router = route.snapshot.routers().for_server(client.scheme);
    let found = router.find(Some(client.host), path);
    found.is_some_and(|found| found.context_path != route.context_path)
}

pub(super) fn set_location(response: &mut Headers, location: Option<String>) {
    if let Some(Ok(location)) = location.map(|text| HeaderValue::from_bytes(text.as_bytes())) {
        response.set(LOCATION, location);
    }
}

/// Whether a request names a second URL in `Destination` (RFC 4918 §10.3).
#[inline]
pub(super) fn has_destination(method: &Method) -> bool {
    matches!(method.as_str(), "COPY" | "MOVE")
}

/// Changes a `Destination` below the API in a `call` of `endpoint`, which would take it for another server's.
pub(super) fn map_destination(
    call: &mut Headers,
    route: &Route<'_>,
    endpoint: &CompiledEndpoint,
    client: &ClientUrl<'_>,
) {
    let mapping = Mapping::of(route, endpoint, client);
    let sent_host = call.find_text(&HOST).unwrap_or(mapping.target_host);
    let mapped = call
        .find_text(&DESTINATION)
        .and_then(|url| mapping.reverse(url, sent_host));
    if let Some(Ok(mapped)) = mapped.map(|text| HeaderValue::from_bytes(text.as_bytes())) {
        call.set(DESTINATION.clone(), mapped);
    }
}

/// Both sides of one call. The paths of the target and the API have no last slash.
struct Mapping<'a> {
    target_has_tls: bool,
    /// The name in the target's certificate, if that is not its host.
    server_name: Option<&'a str>,
    target_host: &'a str,
    target_path: &'a str,
    scheme: &'a str,
    host: &'a str,
    /// The host that the client has requested from a proxy, if that has sent another.
    forwarded_host: Option<&'a str>,
    api_path: &'a str,
    path_info: &'a str,
}

impl<'a> Mapping<'a> {
    fn of(route: &'a Route<'_>, endpoint: &'a CompiledEndpoint, client: &ClientUrl<'a>) -> Self {
        let own_host = endpoint.headers.iter().find(|(name, _)| name == HOST);
        let target_host = own_host.map_or(endpoint.target.authority(), |(_, host)| host);
        let tls = endpoint.target.options().tls.as_ref();
        // The edge has removed the headers of a proxy unless its peer may set them.
        let is_https = client.headers.is_forwarded_secure();
        let forwarded_host = client.headers.forwarded_host();
        Self {
            target_has_tls: tls.is_some(),
            server_name: tls.and_then(|tls| tls.server_name.as_deref()),
            target_host: target_host.to_str().unwrap_or_default(),
            target_path: endpoint.path.base(),
            scheme: if is_https { "https" } else { client.scheme },
            host: client.host,
            forwarded_host: forwarded_host.filter(|host| !is_same_host(host, client.host)),
            api_path: route.context_path.trim_end_matches('/'),
            path_info: client.path_info,
        }
    }

    fn is_client_host(&self, host: &str) -> bool {
        is_same_host(host, self.host)
            || self
                .forwarded_host
                .is_some_and(|forwarded| is_same_host(host, forwarded))
    }

    fn is_target_host(&self, host: &str) -> bool {
        let port = self
            .target_host
            .rfind(':')
            .filter(|_| !self.target_host.ends_with(']'));
        let port = port.map_or("", |colon| &self.target_host[colon..]);
        is_same_host(host, self.target_host)
            || self
                .server_name
                .is_some_and(|name| is_same_host(host, &format!("{name}{port}")))
    }

    /// Returns what precedes `path` in a URL for the client, or `None` if there is no such URL.
    fn client_origin(&self, path: &str) -> Option<String> {
        match self.forwarded_host {
            // A path is right for every host. Many proxies pass on the host that a client has put into these headers, so a URL with
            // it could poison a cache before the edge.
            Some(_) => (!path.starts_with("//") && !path.starts_with("/\\")).then(String::new),
            None => (!self.host.is_empty()).then(|| format!("{}://{}", self.scheme, self.host)),
        }
    }

    /// Returns the endpoint's spelling of a URL below the API.
    fn reverse(&self, text: &str, sent_host: &str) -> Option<String> {
        let url =
            Url::parse(text).filter(|url| url.host.is_none_or(|host| self.is_client_host(host)))?;
        let scheme = if self.target_has_tls { "https" } else { "http" };
        let origin = url
            .host
            .map(|_| format!("{scheme}://{sent_host}"))
            .unwrap_or_default();
        Some(
            [
                &origin,
                self.target_path,
                below(url.path, self.api_path)?,
                url.rest,
            ]
            .concat(),
        )
    }

    /// As [`Self::apply`], if the endpoint got the path `sent`. The step's rule cannot be inverted, so it is taken to have replaced
    /// the part in which the two paths differ.
    fn apply_routed(
        &self,
        location: &str,
        sent: &str,
        is_other_api: impl Fn(&str) -> bool,
    ) -> Option<String> {
        let (client_prefix, sent_prefix) = differing_prefixes(self.path_info, sent);
        let api_path = [self.api_path, client_prefix].concat();
        let rewritten = Mapping {
            target_path: sent_prefix,
            api_path: &api_path,
            path_info: &sent[sent_prefix.len()..],
            ..*self
        };
        // A backend may send its clients to another part of the API, unless it only adds or removes a last slash.
        let is_public = |path: &str| {
            let is_sent = path.trim_end_matches('/') == sent.trim_end_matches('/');
            is_other_api(path) || (below(path, self.api_path).is_some() && !is_sent)
        };
        match below(Url::parse(location)?.path, sent_prefix) {
            Some(_) => rewritten.apply(location, is_public),
            None => self.apply(location, is_public),
        }
    }

    /// Returns `None` if `location` stays as it is. `is_public` tells whether a path on the client's host is meant as it is written.
    fn apply(&self, location: &str, is_public: impl Fn(&str) -> bool) -> Option<String> {
        let url = Url::parse(location)?;
        let called = format!("{}{}", self.target_path, self.path_info);
        // A backend that was told its prefix writes it itself.
        let has_prefix =
            below(url.path, self.api_path).is_some() && below(&called, self.api_path).is_none();
        let path = if has_prefix {
            Some(url.path.to_owned())
        } else {
            below(url.path, self.target_path).map(|rest| format!("{}{rest}", self.api_path))
        };
        let path = path
            .as_deref()
            .map(|path| if path.is_empty() { "/" } else { path });
        if url.host.is_none_or(|host| self.is_client_host(host)) {
            // Without an origin, two slashes would begin a host.
            let path = path.filter(|path| !is_public(url.path) && !path.starts_with("//"));
            let path = path.unwrap_or(url.path);
            let origin = match url.host {
                Some(host) if self.forwarded_host.is_some() && is_same_host(host, self.host) => {
                    &self.client_origin(path).filter(|_| !path.is_empty())?
                }
                // A backend that ignores `X-Forwarded-Proto` writes the scheme of its own connection.
                Some(host) if !url.is_https && self.scheme == "https" => &format!(
                    "https://{}",
                    self.forwarded_host.map_or(self.host, |_| host)
                ),
                _ => url.origin,
            };
            let mapped = [origin, path, url.rest].concat();
            return (mapped != location).then_some(mapped);
        }
        let path = path?;
        let host = url.host.filter(|host| self.is_target_host(host))?;
        // The edge would call such a target without TLS again, and get the same redirect.
        let asks_for_tls = url.is_https
            && !self.target_has_tls
            && !host.contains(':')
            && url.path.trim_end_matches('/') == called.trim_end_matches('/')
            && url.path.len() <= called.len().max(1);
        let origin = self.client_origin(path).filter(|_| !asks_for_tls)?;
        Some([&origin, path, url.rest].concat())
    }
}

/// An HTTP URL or an absolute path, in pieces that keep their spelling.
struct Url<'a> {
    /// The scheme and the host; empty for a path.
    origin: &'a str,
    is_https: bool,
    host: Option<&'a str>,
    path: &'a str,
    /// The query and the fragment.
    rest: &'a str,
}

impl<'a> Url<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let (text, rest) = text.split_at(text.find(['?', '#']).unwrap_or(text.len()));
        let (scheme, host) = if text.starts_with('/') && !text.starts_with("//") {
            ("", None)
        } else {
            let (scheme, after) = text.split_once("//")?;
            (scheme, after.split('/').next())
        };
        let is_https = scheme.eq_ignore_ascii_case("https:");
        let (origin, path) =
            text.split_at(host.map_or(0, |host| scheme.len() + "//".len() + host.len()));
        (is_https || scheme.is_empty() || scheme.eq_ignore_ascii_case("http:")).then_some(Self {
            origin,
            is_https,
            host,
            path,
            rest,
        })
    }
}

/// Returns what follows `base` in `path`, if that ends at a segment.
fn below<'a>(path: &'a str, base: &str) -> Option<&'a str> {
    path.strip_prefix(base)
        .filter(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Returns both paths without the segments with which both end, and without a last slash.
fn differing_prefixes<'a>(first: &'a str, second: &'a str) -> (&'a str, &'a str) {
    let mut first = first.trim_end_matches('/');
    let mut second = second.trim_end_matches('/');
    while let Some((first_start, first_end)) = first.rsplit_once('/')
        && let Some((second_start, second_end)) = second.rsplit_once('/')
        && first_end == second_end
    {
        first = first_start;
        second = second_start;
    }
    (first, second)
}

fn is_same_host(first: &str, second: &str) -> bool {
    let [first, second] = [first, second].map(|host| {
        host.strip_suffix(":80")
            .or(host.strip_suffix(":443"))
            .unwrap_or(host)
    });
    first.eq_ignore_ascii_case(second)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAIN: Mapping<'_> = Mapping {
        target_has_tls: false,
        server_name: None,
        target_host: "b",
        target_path: "",
        scheme: "https",
        host: "gw",
        forwarded_host: None,
        api_path: "/app",
        path_info: "/x",
    };

    /// Each line has the API's path, the target, the request's path below the API, the backend's `Location` and the client's.
    const CASES: &str = "
        /     b:8000      /items  http://b:8000/items/?a=/b#c  https://gw/items/?a=/b#c
        /app  b:8000      /items  http://B:8000/items/         https://gw/app/items/
        /app  b:8000      /items  https://b:8000/items/        https://gw/app/items/
        /app  b:8000      /x      //b:8000/y                   https://gw/app/y
        /app  b           /x      http://b:80                  https://gw/app
        /     b           /x      http://b                     https://gw/
        /app  b/v1        /x      http://b/v1/y                https://gw/app/y
        /app  b/v1        /x      http://b/v10/y               same
        /app  b:8000      /x      http://b:9000/y              same
        /app  b:8000      /x      http://b:8000.evil.test/y    same
        /app  b:8000      /x      http://b:8000@evil.test/y    same
        /app  b           /x      https://id.test/?r=http://b/ same
        /app  b           /x      myapp://b/y                  same
        /app  b           /x      y/z                          same
        /app  b           /x      /login?next=http://b/        /app/login?next=http://b/
        /app  b           /x      https://gw/login             https://gw/app/login
        /     b           /x      http://gw/x/                 https://gw/x/
        /     b/v1        /x      /v1/y                        /y
        /     b/v1        /x      /v1//evil.test               same
        /app  b           /x      /other/login                 same
        /app  b           /x      /app/login                   same
        /app  b           /x      http://b/app/login           https://gw/app/login
        /app  b           /app    http://b/app/                https://gw/app/app/
        /app  b/app       /x      http://b/app/y               https://gw/app/y
        /app  b           /x      https://b/x                  same
        /app  b           /x      https://b/x/                 https://gw/app/x/
    ";

    /// As [`CASES`], with the path that the backend `b` got in place of the target.
    const ROUTED_CASES: &str = "
        /     /items         /api/items  http://b/items/       https://gw/api/items/
        /     /items         /api/items  /items/               /api/items/
        /     /items         /api/items  /home                 same
        /     /items         /api/items  https://gw/home       same
        /app  /              /api/       /login                /app/api/login
        /app  /api/x         /api/api/x  http://b/api/y        https://gw/app/api/api/y
        /app  /x             /api/x      http://b/app/api/y    https://gw/app/api/y
        /app  /x             /api/x      /other/login          same
        /app  /legacy/items  /v1/items   /legacy/items/7       /app/v1/items/7
        /app  /legacy/items  /v1/items   http://b/legacy2      https://gw/app/legacy2
        /app  /new           /old        http://b/new/         https://gw/app/old/
    ";

    #[test]
    fn a_location_gets_the_prefix_that_a_step_has_replaced() {
        for case in ROUTED_CASES.trim().lines() {
            let words: Vec<_> = case.split_whitespace().collect();
            let mapping = Mapping {
                api_path: words[0].trim_end_matches('/'),
                path_info: words[2],
                ..PLAIN
            };
            let mapped =
                mapping.apply_routed(words[3], words[1], |path| path.starts_with("/other/"));
            assert_eq!(mapped.as_deref().unwrap_or("same"), words[4], "{case}");
        }
    }

    #[test]
    fn behind_a_proxy_that_changes_the_host_a_location_names_no_inner_one() {
        let mapping = Mapping {
            forwarded_host: Some("shop.test"),
            ..PLAIN
        };
        for (location, expected) in [
            ("http://b/login?a", Some("/app/login?a")),
            ("http://gw/login", Some("/app/login")),
            (
                "https://shop.test/login",
                Some("https://shop.test/app/login"),
            ),
            (
                "http://shop.test/app/login",
                Some("https://shop.test/app/login"),
            ),
            ("https://id.test/login", None),
        ] {
            assert_eq!(
                mapping.apply(location, |_| false).as_deref(),
                expected,
                "{location}"
            );
        }
        let at_root = Mapping {
            api_path: "",
            ..mapping
        };
        for location in [
            "http://b//other.test",
            "http://b/\\other.test",
            "http://gw//other.test",
        ] {
            assert_eq!(at_root.apply(location, |_| false), None, "{location}");
        }
    }

    #[test]
    fn a_target_may_name_itself_as_its_certificate_does() {
        for (target_host, location, is_mapped) in [
            ("10.0.0.5", "https://inner.test/y", true),
            ("[::1]", "https://inner.test/y", true),
            ("10.0.0.5:8443", "https://inner.test:8443/y", true),
            ("10.0.0.5:8443", "https://inner.test/y", false),
        ] {
            let mapping = Mapping {
                target_has_tls: true,
                server_name: Some("inner.test"),
                target_host,
                ..PLAIN
            };
            let mapped = mapping.apply(location, |_| false);
            assert_eq!(
                mapped.as_deref(),
                is_mapped.then_some("https://gw/app/y"),
                "{location}"
            );
        }
    }

    #[test]
    fn only_a_destination_below_the_api_is_mapped() {
        let mapping = Mapping {
            target_path: "/dav",
            api_path: "/files",
            path_info: "/a",
            ..PLAIN
        };
        for (destination, expected) in [
            ("https://gw/files/b%20c", Some("http://sent/dav/b%20c")),
            ("/files/b", Some("/dav/b")),
            ("https://gw/files2/b", None),
            ("https://other/files/b", None),
        ] {
            assert_eq!(mapping.reverse(destination, "sent").as_deref(), expected);
        }
    }

    #[test]
    fn only_a_location_below_the_target_is_mapped() {
        for case in CASES.trim().lines() {
            let words: Vec<_> = case.split_whitespace().collect();
            let (target_host, target_path) =
                words[1].split_at(words[1].find('/').unwrap_or(words[1].len()));
            let mapping = Mapping {
                target_host,
                target_path,
                api_path: words[0].trim_end_matches('/'),
                path_info: words[2],
                ..PLAIN
            };
            let mapped = mapping.apply(words[3], |path| path.starts_with("/other/"));
            assert_eq!(mapped.as_deref().unwrap_or("same"), words[4], "{case}");
        }
    }
}
