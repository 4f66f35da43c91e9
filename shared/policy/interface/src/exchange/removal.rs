//! Removes a request's header so that the client cannot supply it in another spelling, or as a trailer.

use http::{HeaderName, Version};

use super::{ExchangeRequest, are_lookalike_names};

/// After more removed headers than this, no trailer passes.
const REMOVED_MAX: usize = 256;

/// The trailers that steps have ruled out. Some upstreams merge trailers into the headers.
#[derive(Clone, Debug, Default)]
pub struct TrailerRules {
    removed: Vec<HeaderName>,
    /// `None` allows all names.
    allowed: Option<Vec<HeaderName>>,
}

impl TrailerRules {
    /// Whether a trailer must not reach the endpoint.
    #[must_use]
    pub fn forbid(&self, name: &HeaderName) -> bool {
        let is_alike = |removed: &HeaderName| are_lookalike_names(removed.as_ref(), name.as_ref());
        self.removed.iter().any(is_alike)
            || self
                .allowed
                .as_ref()
                .is_some_and(|allowed| !allowed.contains(name))
    }
}

impl ExchangeRequest {
    /// Removes a header, and all that the client has sent in its place.
    pub fn remove_header(&mut self, name: &HeaderName) {
        self.headers.discard(name);
        self.remove_received_header(name);
    }

    /// Removes what the client has sent for a header. Values that the gateway has written stay.
    pub fn remove_received_header(&mut self, name: &HeaderName) {
        self.headers.remove_received(name);
        match self.trailer_rules_mut() {
            Some(rules) if rules.removed.len() < REMOVED_MAX => rules.removed.push(name.clone()),
            Some(rules) => rules.allowed = Some(Vec::new()),
            None => {}
        }
    }

    /// Rules out all trailers other than `names`.
    pub fn restrict_trailers(&mut self, names: &[HeaderName]) {
        if let Some(rules) = self.trailer_rules_mut() {
            let allowed = rules.allowed.get_or_insert_with(|| names.to_vec());
            allowed.retain(|name| names.contains(name));
        }
    }

    /// Returns `None` if the request can have no trailers.
    fn trailer_rules_mut(&mut self) -> Option<&mut TrailerRules> {
        if !self.has_unsized_body && self.version < Version::HTTP_2 {
            return None;
        }
        Some(&mut **self.trailer_rules.get_or_insert_default())
    }
}
