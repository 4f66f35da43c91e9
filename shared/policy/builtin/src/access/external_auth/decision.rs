//! What a service has decided, and how that changes the exchange.

use http::{
    HeaderMap, HeaderName,
    header::{CONNECTION, CONTENT_LENGTH, HOST, TE, TRAILER, TRANSFER_ENCODING, UPGRADE},
};
use tidegate_policy::{Exchange, ExchangeRequest, Outcome, Response};

use super::query;

/// Headers that describe a connection or the framing of one message. A service cannot set them.
const RESERVED: [HeaderName; 8] = [
    CONNECTION,
    CONTENT_LENGTH,
    HOST,
    HeaderName::from_static("keep-alive"),
    TE,
    TRAILER,
    TRANSFER_ENCODING,
    UPGRADE,
];

#[derive(Debug)]
pub(super) enum Decision {
    Allow(Box<Changes>),
    Deny(Box<Response>),
}

/// What a service asks for when it allows a request.
#[derive(Debug, Default)]
pub(super) struct Changes {
    pub(super) set_headers: HeaderMap,
    pub(super) removed_headers: Vec<HeaderName>,
    pub(super) response_headers: HeaderMap,
    pub(super) set_parameters: Vec<(String, String)>,
    pub(super) removed_parameters: Vec<String>,
}

impl Decision {
    /// `owned` are the headers that only the service may set.
    pub(super) fn apply(self, owned: &[HeaderName], exchange: &mut Exchange) -> Outcome {
        let changes = match self {
            Self::Allow(changes) => changes,
            Self::Deny(mut response) => {
                for name in RESERVED {
                    response.headers.remove(name);
                }
                return Outcome::Respond(response);
            }
        };
        let is_free = |name: &HeaderName| !RESERVED.contains(name);
        let request = &mut exchange.request;
        let cleared = owned
            .iter()
            .chain(changes.set_headers.keys())
            .chain(&changes.removed_headers);
        for name in cleared {
            remove_header(request, name);
        }
        let is_set = |name: &HeaderName| is_free(name) && !changes.removed_headers.contains(name);
        for (name, value) in changes.set_headers.iter().filter(|(name, _)| is_set(name)) {
            match request.headers.find(name) {
                None => request.headers.put(name, value),
                Some(_) => drop(request.headers.append(name, value.clone())),
            }
        }
        let (set, removed) = (&changes.set_parameters, &changes.removed_parameters);
        if !set.is_empty() || !removed.is_empty() {
            request.query = query::changed(&request.query, set, removed);
        }
        for (name, value) in changes
            .response_headers
            .iter()
            .filter(|(name, _)| is_free(name))
        {
            exchange.response.headers.append(name, value.clone());
        }
        Outcome::Continue
    }
}

/// Removes a header of the client in all its spellings and as a trailer, unless it is reserved.
pub(super) fn remove_header(request: &mut ExchangeRequest, name: &HeaderName) {
    if !RESERVED.contains(name) {
        request.remove_header(name);
    }
}
