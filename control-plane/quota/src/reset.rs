//! Resets a counter that this node owns.

use std::time::Duration;

use tidegate_proto::admin::v1::{GetQuotaRequest, Quota};
use tidegate_quota::Grant;
use tidegate_state::Reply;
use tokio::time::Instant;
use tonic::Status;

use crate::{Quotas, peers::unreadable};

/// Timeout for writing the marks, shorter than that of a forwarding node.
const WRITE_TIMEOUT: Duration = Duration::from_millis(1800);

impl Quotas {
    /// Resets a counter of this node and returns its previous state.
    ///
    /// # Errors
    /// Fails if this node has no such counter, or if the reset cannot be committed.
    pub async fn reset_local(&self, request: GetQuotaRequest) -> Result<Quota, Status> {
        let deadline = Instant::now() + WRITE_TIMEOUT;
        // Without the lock, a mark written before the reset but acknowledged after it would release
        // tokens that no mark covers.
        let _writing = self.mark_writer.lock().await;
        let tenant = self
            .tenant(&request.environment)
            .map_err(|error| unreadable(&error))?;
        let tenant = tenant.ok_or_else(|| Status::not_found("no such environment"))?;
        let counter = tenant.find(&request.key);
        let before = self.serve_get(Some(request))?;
        let moved = || Status::unavailable("the counter is moving to another node");
        let (epoch, marks) = self.owned_shards.zero_marks(counter).ok_or_else(moved)?;
        match self.set_marks(epoch, marks, deadline).await {
            Ok(Reply::Done { .. }) => {}
            Ok(Reply::Rejected { .. } | Reply::Conflict { .. }) => return Err(moved()),
            Err(error) => return Err(Status::unavailable(error.to_string())),
        }
        self.owned_shards.reset(counter);
        // Edges reject an exhausted client without contacting the owner, which may no longer have
        // an account for them.
        self.grant_senders
            .broadcast(tenant.id, Grant::reset(counter));
        Ok(before)
    }
}
