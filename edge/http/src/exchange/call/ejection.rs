//! Counts the outcome of a call towards the ejection of its endpoint.

use std::{
    rc::Rc,
    sync::{Arc, Weak},
    time::{Duration, Instant},
};

use tidegate_edge_core::{clock::now_ms, outcome::Outcome};
use tidegate_edge_transport::body::RecordedBody;

use crate::{
    endpoint::{CompiledEndpoint, Ejector},
    exchange::outcome::Class,
};

/// A call whose outcome is still open. A long stream must not keep its configuration alive.
pub(super) struct OpenCall {
    ejector: Weak<Ejector>,
    endpoint: Arc<CompiledEndpoint>,
}

impl OpenCall {
    pub(super) fn end(&self, class: Class) {
        if let Some(has_failed) = class.has_failed() {
            self.record(has_failed.then(|| class.error_key.unwrap_or("server error")));
        }
    }

    fn record(&self, failure: Option<&'static str>) {
        if let Some(ejector) = self.ejector.upgrade() {
            ejector.record(&self.endpoint, failure);
        }
    }
}

/// A call that waits for its response head. Dropping it means that its client has left.
pub(super) struct AwaitedCall {
    call: Option<OpenCall>,
    started: Instant,
    upload: Option<Rc<RecordedBody>>,
}

impl AwaitedCall {
    pub(super) fn begin(
        ejector: &Arc<Ejector>,
        endpoint: &Arc<CompiledEndpoint>,
        upload: Option<Rc<RecordedBody>>,
    ) -> Box<Self> {
        Box::new(Self {
            call: Some(OpenCall {
                ejector: Arc::downgrade(ejector),
                endpoint: Arc::clone(endpoint),
            }),
            started: Instant::now(),
            upload,
        })
    }

    /// Takes the class of the response head. Returns the call if its body has yet to decide.
    pub(super) fn respond(mut self, head: Class) -> Option<OpenCall> {
        // A response such as that to an expired deadline counts as if the client had left.
        head.has_failed()?;
        let call = self.call.take()?;
        if head.outcome != Outcome::Success {
            call.end(head);
            return None;
        }
        call.endpoint
            .outlier
            .record_latency(self.idle().0, now_ms());
        Some(call)
    }

    /// Ends a call that got no response.
    pub(super) fn fail(mut self, is_endpoint_fault: bool) {
        if let Some(call) = self.call.take().filter(|_| is_endpoint_fault) {
            call.record(Some(Ejector::NO_RESPONSE));
        }
    }

    /// A client can cause a timeout with a slow upload, so such a call counts as if its client had left.
    pub(super) fn time_out(self) {
        if self.upload.is_none() {
            self.fail(true);
        }
    }

    /// Returns the time since the endpoint last got a part of the request, and whether more may follow.
    fn idle(&self) -> (Duration, bool) {
        let upload = self.upload.as_deref();
        upload.map_or_else(|| (self.started.elapsed(), false), RecordedBody::idle)
    }
}

impl Drop for AwaitedCall {
    fn drop(&mut self) {
        if let Some(call) = &self.call
            && let Some(ejector) = call.ejector.upgrade()
        {
            let (waited, is_request_open) = self.idle();
            ejector.record_abandoned(&call.endpoint, waited, is_request_open);
        }
    }
}
