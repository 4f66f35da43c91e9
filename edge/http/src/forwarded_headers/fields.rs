//! Forwarded headers sent to endpoints.

use std::{fmt::Write as _, net::IpAddr, str::FromStr};

use http::{HeaderName, HeaderValue, Version, header, uri::Authority};
use tidegate_edge_transport::trusted_proxies::ForwardingError;
use tidegate_policy::{ExchangeRequest, Headers};

use super::Forwarding;

pub(super) static X_FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");

/// The edge's pseudonym in `Via`.
const PSEUDONYM: &str = "tidegate";

/// A header that describes the client to an endpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ForwardedField {
    /// `X-Forwarded-For`: the addresses on the way, this edge's client last.
    For,
    /// `X-Forwarded-Proto`: `http` or `https`.
    Proto,
    /// `X-Forwarded-Host`: the host that the client requested.
    Host,
    /// `X-Forwarded-Port`: the port that the client requested.
    Port,
    /// `X-Forwarded-Prefix`: the context path, which the endpoint does not see.
    Prefix,
    /// `Forwarded` (RFC 7239).
    Forwarded,
    /// `Via` (RFC 9110 §7.6.3).
    Via,
}

impl ForwardedField {
    /// All of them.
    pub const ALL: [Self; 7] = [
        Self::For,
        Self::Proto,
        Self::Host,
        Self::Port,
        Self::Prefix,
        Self::Forwarded,
        Self::Via,
    ];

    /// The name of the field.
    #[must_use]
    pub fn name(self) -> HeaderName {
        match self {
            Self::For => X_FORWARDED_FOR.clone(),
            Self::Proto => HeaderName::from_static("x-forwarded-proto"),
            Self::Host => HeaderName::from_static("x-forwarded-host"),
            Self::Port => HeaderName::from_static("x-forwarded-port"),
            Self::Prefix => HeaderName::from_static("x-forwarded-prefix"),
            Self::Forwarded => header::FORWARDED,
            Self::Via => header::VIA,
        }
    }
}

impl FromStr for ForwardedField {
    type Err = ForwardingError;

    /// Parses a header name, ignoring case.
    fn from_str(text: &str) -> Result<Self, ForwardingError> {
        let mut all = Self::ALL.into_iter();
        all.find(|field| field.name().as_str().eq_ignore_ascii_case(text))
            .ok_or_else(|| {
                let expected = "x-forwarded-for, -proto, -host, -port, -prefix, forwarded or via";
                ForwardingError::new(text, expected)
            })
    }
}

impl Forwarding {
    /// Sets `X-Forwarded-Prefix`, if enabled, for the API's steps and the endpoint.
    pub(crate) fn add_prefix_header(&self, request: &mut ExchangeRequest) {
        if self.fields.contains(&ForwardedField::Prefix)
            && let Ok(path) = HeaderValue::from_str(request.path.context_path())
        {
            request.headers.set(ForwardedField::Prefix.name(), path);
        }
    }

    /// Adds the enabled forwarded headers to an upstream request that arrived from `peer`. Existing
    /// values from proxies are trusted here.
    pub(crate) fn add_headers(&self, request: &ExchangeRequest, peer: IpAddr, call: &mut Headers) {
        Self::add_fields(&self.fields, request, peer, call);
    }

    /// Adds the headers that the backend of a route always gets, unless [`Self::add_headers`] will.
    pub(crate) fn add_route_headers(&self, request: &mut ExchangeRequest, peer: IpAddr) {
        let mut headers = std::mem::take(&mut request.headers);
        for field in [ForwardedField::For, ForwardedField::Proto] {
            if !self.fields.contains(&field) {
                Self::add_fields(&[field], request, peer, &mut headers);
            }
        }
        request.headers = headers;
    }

    #[inline]
    fn add_fields(
        fields: &[ForwardedField],
        request: &ExchangeRequest,
        peer: IpAddr,
        call: &mut Headers,
    ) {
        for field in fields {
            let name = field.name();
            let value = match field {
                // Set before the API's steps.
                ForwardedField::Prefix => continue,
                ForwardedField::Proto | ForwardedField::Host | ForwardedField::Port
                    if call.find(&name).is_some() =>
                {
                    continue;
                }
                ForwardedField::Proto => request.scheme.to_owned(),
                ForwardedField::Host => match &request.authority {
                    Some(authority) => authority.as_str().to_owned(),
                    None => continue,
                },
                ForwardedField::Port => port(request).to_string(),
                ForwardedField::For => appended(call, &name, &peer.to_canonical().to_string()),
                ForwardedField::Forwarded => appended(call, &name, &element(request, peer)),
                ForwardedField::Via => {
                    let version = match request.version {
                        Version::HTTP_10 => "1.0",
                        Version::HTTP_2 => "2",
                        _ => "1.1",
                    };
                    appended(call, &name, &format!("{version} {PSEUDONYM}"))
                }
            };
            if let Ok(value) = HeaderValue::from_str(&value) {
                call.set(name, value);
            }
        }
    }
}

/// Returns the port that the client requested, which may differ from the listening port.
fn port(request: &ExchangeRequest) -> u16 {
    let named = request.authority.as_ref().and_then(Authority::port_u16);
    named.unwrap_or(if request.scheme == "https" { 443 } else { 80 })
}

/// Returns a header's list value with `member` appended.
fn appended(call: &Headers, name: &HeaderName, member: &str) -> String {
    let mut list = String::new();
    if call.find(name).is_some() {
        let values = call.get_all(name).iter();
        for value in values.filter_map(|value| value.to_str().ok()) {
            list.push_str(value);
            list.push_str(", ");
        }
    }
    list.push_str(member);
    list
}

/// Returns this edge's element of `Forwarded`.
fn element(request: &ExchangeRequest, peer: IpAddr) -> String {
    let mut element = match peer.to_canonical() {
        IpAddr::V4(address) => format!("for={address}"),
        // Quoted, because colons and brackets are not token characters.
        IpAddr::V6(address) => format!("for=\"[{address}]\""),
    };
    if let Some(authority) = &request.authority {
        let host = authority.as_str();
        let quote = if host.contains([':', '[']) { "\"" } else { "" };
        let _infallible = write!(element, ";host={quote}{host}{quote}");
    }
    element + ";proto=" + request.scheme
}
