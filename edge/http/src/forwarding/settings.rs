//! The forwarding settings, and the client address that follows from them.

use std::{net::IpAddr, str::FromStr};

use http::{HeaderName, HeaderValue};
use tidegate_edge_transport::{
    proxy_headers::is_proxy_assertion,
    trusted_proxies::{ForwardingError, TrustedProxies},
};
use tidegate_policy::{Headers, are_lookalike_names};

use super::{assertions, client, fields::ForwardedField, lookalikes};

/// How an edge passes on who the client is.
#[derive(Debug, Clone, Default)]
pub struct Forwarding {
    /// Proxies whose word on their clients is taken. `None` takes everybody's, as the reference does.
    pub trusted: Option<TrustedProxies>,
    /// Fields that requests to endpoints get.
    pub fields: Box<[ForwardedField]>,
    /// What becomes of ids that endpoints put on their answers.
    pub endpoint_ids: EndpointIds,
}

/// What becomes of request and transaction ids that an endpoint put on its answer.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum EndpointIds {
    /// The edge's replace them.
    #[default]
    Override,
    /// The edge's join them.
    Merge,
    /// They stay, and the edge's stand in where there are none.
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
    /// Puts an id on an answer.
    pub(crate) fn write(self, name: &HeaderName, id: &HeaderValue, answer: &mut Headers) {
        match self {
            Self::Merge => {
                answer.append(name, id.clone());
            }
            Self::Keep if answer.find(name).is_some() => {}
            Self::Override | Self::Keep => answer.put(name, id),
        }
    }
}

impl Forwarding {
    /// Whether the word of `peer` on its clients is taken.
    #[must_use]
    pub fn believes(&self, peer: IpAddr) -> bool {
        let trusted = self.trusted.as_ref();
        trusted.is_none_or(|trusted| trusted.contain(peer))
    }

    /// Whether `peer` is one of the proxies that are trusted by name. What authenticates clients is believed of nobody
    /// else, also where everybody is believed about their addresses.
    pub(crate) fn trusts(&self, peer: IpAddr) -> bool {
        let trusted = self.trusted.as_ref();
        trusted.is_some_and(|trusted| trusted.contain(peer))
    }

    /// The address of the client of a request that came from `peer`. What is said of the client and not believed is
    /// taken out of the request, so that no policy and no endpoint believes it either.
    pub(crate) fn client(&self, request: &mut Headers, peer: IpAddr) -> IpAddr {
        let Some(trusted) = &self.trusted else {
            return client::claimed(request).unwrap_or(peer);
        };
        if trusted.contain(peer) {
            return client::last_untrusted(trusted, request, peer);
        }
        assertions::remove(request);
        peer
    }

    /// Removes headers whose unusual name imitates another header of the request, a proxy's header or
    /// `certificate_header`. Returns the unusual names that remain.
    pub(crate) fn remove_lookalikes(
        &self,
        request: &mut Headers,
        certificate_header: Option<&HeaderName>,
    ) -> Vec<HeaderName> {
        lookalikes::deduplicate(request, |name| {
            let certificate: &[u8] = certificate_header.map_or(&[], HeaderName::as_ref);
            if are_lookalike_names(name, certificate) {
                return !name.eq_ignore_ascii_case(certificate);
            }
            // A trusted proxy replaces the usual spelling only, and passes the client's other ones on.
            self.trusted.is_some()
                && is_proxy_assertion(name)
                && !assertions::has_several_spellings(name)
        })
    }
}
