//! Serialises headers for a script without copying each of them first.

use http::{
    HeaderMap, HeaderValue,
    header::{GetAll, HOST},
};
use serde::{Serialize, Serializer, ser::SerializeSeq as _};
use tidegate_policy::{ExchangeRequest, header_text};

/// A list with each name and its values, as in `[["accept", ["a", "b"]]]`.
pub(super) struct HeaderLists<'e> {
    headers: &'e HeaderMap,
    /// The host of a request that has no such header.
    host: Option<&'e str>,
}

impl<'e> HeaderLists<'e> {
    pub(super) fn of(headers: &'e HeaderMap) -> Self {
        Self {
            headers,
            host: None,
        }
    }

    pub(super) fn of_request(request: &'e ExchangeRequest) -> Self {
        let (headers, host) = (&*request.headers, request.host());
        let host = (!headers.contains_key(HOST) && !host.is_empty()).then_some(host);
        Self { headers, host }
    }
}

impl Serialize for HeaderLists<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut list = serializer.serialize_seq(None)?;
        if let Some(host) = self.host {
            list.serialize_element(&("host", [host]))?;
        }
        for name in self.headers.keys() {
            list.serialize_element(&(name.as_str(), Values(self.headers.get_all(name))))?;
        }
        list.end()
    }
}

struct Values<'e>(GetAll<'e, HeaderValue>);

impl Serialize for Values<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.iter().map(|value| header_text(value.as_bytes())))
    }
}
