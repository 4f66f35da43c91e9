//! What the checks for withdrawn access need to know of a request.

use std::time::Duration;

use http::Method;
use tidegate_edge_transport::server::Reply;

use super::state::RequestPipeline;
use crate::exchange::{json_response::media_type, open_streams::Access};

/// A call whose endpoint must respond within this time is not cancelled by a withdrawal, which would cost every request a registration. Its
/// response is withheld instead.
const SHORT_CALL_MAX: Duration = Duration::from_secs(60);

impl RequestPipeline<'_> {
    /// Returns what has admitted the request; `None` without a plan, or if the protocol ends its streams itself.
    pub(super) fn access(&self) -> Option<Access> {
        let plan = self.plan.filter(|_| !self.protocol.watches_access())?;
        let access = Access::of(self.transfer.route.served, plan, &self.exchange);
        Some(access.through(self.protocol.rule()))
    }

    /// Returns when `reply` ends with its token. That is for WebSockets and subscriptions to events, which never end by themselves. It
    /// would cut a download or a model's response that began in the token's last minute.
    #[inline]
    pub(super) fn end_of_stream(&self, reply: &Reply) -> Option<u64> {
        self.exchange.access_end_ms.filter(|_| match reply {
            Reply::Upgrade { .. } => true,
            Reply::Response(response) => {
                self.exchange.request.method == Method::GET
                    && media_type(&response.headers) == "text/event-stream"
            }
        })
    }

    /// Returns its access, if the request may wait long for its endpoint.
    #[inline]
    pub(super) fn access_of_long_call(&self) -> Option<Access> {
        let limit = self.transfer.timeout();
        let longest = limit.map_or(self.transfer.route.backend.read_timeout, |limit| limit.time);
        (longest > SHORT_CALL_MAX).then(|| self.access())?
    }

    /// Returns at least the time that the request has waited for its endpoint.
    #[inline]
    pub(super) fn waited(&self) -> Duration {
        match &self.transfer.called {
            None => Duration::ZERO,
            // The time that a buffered body took is not known.
            Some(_) if self.exchange.response.content.bytes().is_some() => Duration::MAX,
            Some(called) => called.duration,
        }
    }
}
