//! Request and transaction ID headers. Source: Gravitee APIM 4.6.

use std::cell::RefCell;

use http::{HeaderName, HeaderValue};
use tidegate_expression::Text;
use tidegate_policy::Headers;

use crate::{forwarded_headers::EndpointIds, request_id::RequestIds};

static REQUEST_ID: HeaderName = HeaderName::from_static("x-gravitee-request-id");
static TRANSACTION_ID: HeaderName = HeaderName::from_static("x-gravitee-transaction-id");

/// Longest transaction ID taken over from a client.
const TRANSACTION_ID_BYTES_MAX: usize = 256;

/// The IDs of one request, sent as headers on both the request and the response.
#[derive(Debug, Clone)]
pub(super) struct TransactionIds {
    pub(super) request: HeaderValue,
    pub(super) transaction: HeaderValue,
}

impl TransactionIds {
    /// Generates a request ID, and keeps the client's transaction ID if it sent one.
    pub(super) fn of(headers: &Headers, ids: &RefCell<RequestIds>) -> Self {
        let request = ids.borrow_mut().next_value();
        let supplied = headers.find_text(&TRANSACTION_ID).is_some_and(|supplied| {
            !supplied.is_empty() && supplied.len() <= TRANSACTION_ID_BYTES_MAX
        });
        let supplied = supplied
            .then(|| headers.find_value(&TRANSACTION_ID))
            .flatten();
        let transaction = supplied.unwrap_or_else(|| request.clone());
        Self {
            request,
            transaction,
        }
    }

    /// Returns the request ID and the transaction ID as expressions see them.
    #[inline]
    pub(super) fn to_texts(&self) -> (Text, Text) {
        let text = |id: &HeaderValue| id.to_str().map_or(Text::constant(""), Text::from);
        let request = text(&self.request);
        if self.transaction == self.request {
            (request.clone(), request)
        } else {
            (request, text(&self.transaction))
        }
    }

    /// Sets both headers on a response, which may already have them from the endpoint.
    #[inline]
    pub(super) fn write_response(&self, headers: &mut Headers, mode: EndpointIds) {
        if mode == EndpointIds::Override {
            return self.write(headers);
        }
        mode.write(&REQUEST_ID, &self.request, headers);
        mode.write(&TRANSACTION_ID, &self.transaction, headers);
    }

    /// Sets both headers, overwriting any existing values.
    pub(super) fn write(&self, headers: &mut Headers) {
        headers.put(&REQUEST_ID, &self.request);
        headers.put(&TRANSACTION_ID, &self.transaction);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_client_transaction_id_but_not_request_id() {
        let ids = RefCell::new(RequestIds::new());
        let mut headers = Headers::default();
        headers.insert(&TRANSACTION_ID, HeaderValue::from_static("tx"));
        headers.insert(&REQUEST_ID, HeaderValue::from_static("mine"));
        let known = TransactionIds::of(&headers, &ids);
        known.write(&mut headers);
        assert_eq!(headers[&TRANSACTION_ID], "tx");
        assert_eq!(headers[&REQUEST_ID], known.request);
        assert_ne!(headers[&REQUEST_ID], "mine");
        let new = TransactionIds::of(&Headers::default(), &ids);
        assert_eq!(new.request, new.transaction);
    }
}
