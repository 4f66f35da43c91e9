//! The forwarding settings, and the client address that follows from them.

use std::{net::IpAddr, str::FromStr};

use http::{HeaderName, HeaderValue};
use tidegate_edge_transport::trusted_proxies::{ForwardingError, TrustedProxies, is_private};
use tidegate_policy::{Headers, are_lookalike_names, is_proxy_assertion};

use super::{assertions, client, fields::ForwardedField, lookalikes};

/// Settings for forwarded headers.
#[derive(Debug, Clone, Default)]
pub struct Forwarding {
    /// Proxies whose forwarded headers are trusted.
    pub trusted: TrustedProxies,
    /// Headers added to requests to endpoints.
    pub fields: Box<[ForwardedField]>,
    /// How to treat IDs in endpoints' responses.
    pub endpoint_ids: EndpointIds,
    /// IDs of the APIs that get the cookies of the console and the portal.
    pub console_apis: Box<[String]>,
}

/// Where a request comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Origin {
    /// The nearest address that is not a trusted proxy.
    pub(crate) address: IpAddr,
    /// Whether that is a private peer that forwards for another address, so probably an unlisted proxy.
    pub(crate) is_client_unknown: bool,
}

/// How to treat request and transaction IDs in an endpoint's response.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum EndpointIds {
    /// The edge's replace them.
    #[default]
    Override,
    /// The edge's are appended.
    Merge,
    /// They are kept; the edge's are used only if there are none.
    Keep,
}

impl FromStr for EndpointIds {
    type Err = ForwardingError;

    fn from_str(text: &str) -> Result<Self, ForwardingError> {
        match text {
            "override" => Ok(Self::Override),
            "merge" => Ok(Self::Merge),
            "keep" => Ok(Self::Keep),
            _ => Err(ForwardingError::new(text, "override, merge or keep")),
        }
    }
}

impl EndpointIds {
    /// Sets an ID on a response.
    pub(crate) fn write(self, name: &HeaderName, id: &HeaderValue, response: &mut Headers) {
        match self {
            Self::Merge => {
                response.append(name, id.clone());
            }
            Self::Keep if response.find(name).is_some() => {}
            Self::Override | Self::Keep => response.put(name, id),
        }
    }
}

impl Forwarding {
    /// Whether any client can claim any address.
    #[must_use]
    pub fn trusts_all(&self) -> bool {
        self.trusted.contains_all()
    }

    /// Whether `peer` may report a client's address, certificate or user.
    pub(crate) fn is_trusted_proxy(&self, peer: IpAddr) -> bool {
        self.trusted.contains(peer)
    }

    /// Returns the origin of a request from `peer`. Untrusted forwarded headers are
    /// removed, so that policies and endpoints cannot rely on them either.
    pub(crate) fn client(&self, request: &mut Headers, peer: IpAddr) -> Origin {
        if self.is_trusted_proxy(peer) {
            return Origin {
                address: client::last_untrusted(|hop| self.is_trusted_proxy(hop), request, peer),
                is_client_unknown: false,
            };
        }
        let named_client = assertions::remove(request);
        Origin {
            address: peer,
            is_client_unknown: named_client && is_private(peer),
        }
    }

    /// Removes headers whose unusual name imitates another header of the request, a proxy's header or
    /// `certificate_header`. Returns the unusual names that remain.
    pub(crate) fn remove_lookalikes(
        request: &mut Headers,
        certificate_header: Option<&HeaderName>,
    ) -> Vec<HeaderName> {
        lookalikes::deduplicate(request, |name| {
            let certificate: &[u8] = certificate_header.map_or(&[], HeaderName::as_ref);
            if are_lookalike_names(name, certificate) {
                return !name.eq_ignore_ascii_case(certificate);
            }
            // A trusted proxy replaces the usual spelling only, and passes the client's other ones on.
            is_proxy_assertion(name) && !assertions::has_several_spellings(name)
        })
    }
}
