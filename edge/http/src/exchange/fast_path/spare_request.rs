//! The copy of a request with which the full path tries another endpoint.

use std::rc::Rc;

use tidegate_edge_transport::{
    body::{Body, RecordedBody},
    message::{Request, RequestParts},
};
use tidegate_policy::Services;

/// What is needed to give a request to the full path, as long as nothing of its body has been read.
pub(super) struct SpareRequest {
    parts: Box<RequestParts>,
    body: Option<Rc<RecordedBody>>,
}

impl SpareRequest {
    pub(super) fn of(parts: &RequestParts, body: &mut Body, services: &Services) -> Self {
        let mut recorded = None;
        if !matches!(body, Body::Empty) {
            let kept =
                recorded.insert(RecordedBody::new(std::mem::take(body), 0, &services.shares));
            *body = kept.restart().unwrap_or_default();
        }
        Self {
            parts: Box::new(parts.clone()),
            body: recorded,
        }
    }

    pub(super) fn into_request(self) -> Option<Request> {
        Some(Request {
            parts: self.parts,
            body: self.body.map_or(Some(Body::Empty), |body| body.restart())?,
        })
    }
}
