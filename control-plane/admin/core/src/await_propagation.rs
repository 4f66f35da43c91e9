//! Waits briefly for a committed change to reach the edges, so that a client that changes a key can
//! use it immediately.

use std::time::Duration;

use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_state::{ApiId, EnvironmentId, ReadError, query};
use tokio::time::timeout;

use super::{Store, entitlement::Entitlement};

/// Maximum delay of a response. Connected edges need a fraction of it; the response must not wait
/// for a partitioned one.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// Returns once every connected edge that is entitled to the API runs at least `revision`, or a second has passed.
///
/// # Errors
/// Fails if the state cannot be read.
pub async fn edges(
    store: &Store,
    directory: &EdgeDirectory,
    environment: &EnvironmentId,
    api_id: &ApiId,
    revision: u64,
) -> Result<(), ReadError> {
    let state = store.consensus().state();
    let Some(live) = query::live(&state, environment, "api", api_id)? else {
        return Ok(());
    };
    let entitlement = Entitlement::new(environment, live.value);
    let is_behind = |edge: &PeerEdge| {
        edge.connected && edge.active_revision < revision && entitlement.includes(edge)
    };
    wait_while(directory, is_behind).await;
    Ok(())
}

/// Like [`edges`], for a change that every edge of the environment receives.
pub async fn all_edges(directory: &EdgeDirectory, environment: &EnvironmentId, revision: u64) {
    let is_behind = |edge: &PeerEdge| {
        edge.connected && edge.environment == *environment && edge.active_revision < revision
    };
    wait_while(directory, is_behind).await;
}

async fn wait_while(directory: &EdgeDirectory, is_behind: impl Fn(&PeerEdge) -> bool) {
    let mut notifier = directory.change_notifier();
    let behind = |edge: &PeerEdge| is_behind(edge).then_some(());
    let propagated = async {
        while !directory.filter_map(behind).await.is_empty() {
            notifier.next().await;
        }
    };
    if timeout(WAIT_MAX, propagated).await.is_err() {
        tracing::debug!("change has not reached every edge yet");
    }
}
