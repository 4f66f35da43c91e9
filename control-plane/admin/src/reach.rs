//! Gives a committed change a moment to reach the edges, so that who changes a key and calls at once meets the change.

use std::time::Duration;

use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_state::{ReadError, query};
use tokio::time::timeout;

use super::{Store, entitlement::Entitlement};

/// Longest time an answer is held back. Edges that are connected need a fraction of it; for one that is cut off the
/// answer cannot wait.
const HELD_MAX: Duration = Duration::from_secs(1);

/// Returns once every connected edge that is entitled to the API runs at least `revision`, or a second has passed.
///
/// # Errors
/// Fails if the state cannot be read.
pub(super) async fn edges(
    store: &Store,
    directory: &EdgeDirectory,
    environment: &str,
    api_id: &str,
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
    hold_while(directory, is_behind).await;
    Ok(())
}

/// As [`edges`], for a change that every edge of the environment gets.
pub(super) async fn all_edges(directory: &EdgeDirectory, environment: &str, revision: u64) {
    let is_behind = |edge: &PeerEdge| {
        edge.connected && edge.environment == environment && edge.active_revision < revision
    };
    hold_while(directory, is_behind).await;
}

async fn hold_while(directory: &EdgeDirectory, is_behind: impl Fn(&PeerEdge) -> bool) {
    let mut lookout = directory.lookout();
    let behind = |edge: &PeerEdge| is_behind(edge).then_some(());
    let reached = async {
        while !directory.pick(behind).await.is_empty() {
            lookout.next().await;
        }
    };
    if timeout(HELD_MAX, reached).await.is_err() {
        tracing::debug!("a change has not reached every edge yet");
    }
}
