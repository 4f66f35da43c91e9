//! Interim responses, such as `103 Early Hints` (RFC 8297), on their way from an endpoint to the client.

use std::cell::RefCell;
use std::rc::Rc;

use http::{HeaderName, StatusCode, Version, header::LINK};
use tidegate_policy::Headers;

use crate::expectation::Expectation;
use crate::h1::{Wire, interim_head};

/// What a browser says of a request (Fetch Metadata Request Headers).
static SEC_FETCH_MODE: HeaderName = HeaderName::from_static("sec-fetch-mode");

/// Where interim responses to a request go while the final one is awaited. By default nowhere: the client cannot take
/// them, or it is not a client who asks.
#[derive(Clone, Debug, Default)]
pub struct InterimResponses {
    heads: Option<Rc<RefCell<Vec<u8>>>>,
    /// Present if an HTTP/1.1 client waits for `100 Continue`.
    pub(crate) expectation: Option<Rc<Expectation>>,
}

impl InterimResponses {
    /// Keeps them for a client that makes use of them, as the bytes that it will read.
    ///
    /// That is a browser which opens a page, usually behind a proxy that speaks HTTP/2 with it. Other clients of HTTP/1.1
    /// are known to take an interim response for the answer.
    #[inline]
    pub(crate) fn wanted(version: Version, headers: &Headers) -> Self {
        let is_page = headers.find(&SEC_FETCH_MODE) == Some(b"navigate");
        Self {
            heads: (is_page && version == Version::HTTP_11).then(Rc::default),
            expectation: None,
        }
    }

    /// Takes note of one. Of its fields only `Link` goes on: others would reach the client past the steps that run on
    /// responses.
    pub(crate) fn push(&self, status: StatusCode, headers: &Headers) {
        if let Some(heads) = &self.heads {
            let links = headers.find_all(&LINK);
            interim_head(status, &LINK, links, &mut heads.borrow_mut());
        }
    }

    /// Moves what came behind what is to be sent.
    #[inline]
    pub(crate) fn move_to(&self, wire: &Wire) {
        if let Some(heads) = &self.heads
            && !heads.borrow().is_empty()
        {
            wire.out.borrow_mut().head().append(&mut heads.borrow_mut());
        }
    }
}
