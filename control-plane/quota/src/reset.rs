//! Sets a counter that this node owns to zero.

use std::time::Duration;

use tidegate_proto::admin::v1::{GetQuotaRequest, Quota};
use tidegate_quota::Grant;
use tidegate_state::Reply;
use tokio::time::Instant;
use tonic::Status;

use crate::{Quotas, peers::unreadable};

/// Time the marks have to be written; less than the node that forwards the request waits.
const WRITE_TIMEOUT: Duration = Duration::from_millis(1800);

impl Quotas {
    /// Resets a counter of this node and returns its previous state.
    ///
    /// # Errors
    /// Fails if this node has no such counter, or if the reset cannot be committed.
    pub async fn reset_own(&self, request: GetQuotaRequest) -> Result<Quota, Status> {
        let deadline = Instant::now() + WRITE_TIMEOUT;
        // A mark that was acknowledged after the reset, but written before it, would let tokens go without any mark.
        let _writing = self.mark_writer.lock().await;
        let tenant = self
            .tenant(&request.environment)
            .map_err(|error| unreadable(&error))?;
        let tenant = tenant.ok_or_else(|| Status::not_found("no such environment"))?;
        let counter = tenant.find(&request.key);
        let before = self.answer_get(Some(request))?;
        let moved = || Status::unavailable("the counter is moving to another node");
        let (epoch, marks) = self.shelf.zero_marks(counter).ok_or_else(moved)?;
        match self.set_marks(epoch, marks, deadline).await {
            Ok(Reply::Done { .. }) => {}
            Ok(Reply::Rejected { .. } | Reply::Conflict { .. }) => return Err(moved()),
            Err(error) => return Err(Status::unavailable(error.to_string())),
        }
        self.shelf.reset(counter);
        // Edges that reject a client do so without a request to the owner, which may have no account of them any more.
        self.outlets.broadcast(tenant.id, Grant::reset(counter));
        Ok(before)
    }
}
