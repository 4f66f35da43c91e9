//! Decides which responses of a gRPC call are the gateway's own failures.

use http::StatusCode;
use tidegate_edge_transport::server::Reply;

use super::pipeline::RequestPipeline;

impl RequestPipeline<'_> {
    /// Reports the gateway's failure to a gRPC client as a `grpc-status`. Call it after the request
    /// is counted: metrics and logs keep the HTTP status.
    #[inline]
    pub(super) fn report_grpc_failure(&self, reply: &mut Reply) {
        let (Some(grpc), Reply::Response(response)) = (self.grpc, reply) else {
            return;
        };
        let status = response.status;
        let is_rejected_by_policy = self.transfer.called.is_none() && status != StatusCode::OK;
        if self.error.is_none() && !is_rejected_by_policy {
            return;
        }
        let failure = self.error.as_deref();
        let message = failure.and_then(|failure| failure.message.as_deref());
        let message = message.or(status.canonical_reason()).unwrap_or_default();
        grpc.rewrite(response, status.into(), message);
    }
}
