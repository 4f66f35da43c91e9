//! Raises a cluster with older data to the minimum feature level, on which the rest of the node relies.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use anyhow::bail;
use tidegate_consensus::Consensus;
use tidegate_control_peers::{PeerStatus, Peers};
use tidegate_model::release::{self, MINIMUM};
use tidegate_state::{Txn, op::SetFeatureLevel, query};
use tidegate_telemetry::{clock::now_ms, service_manager};

const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_AFTER: Duration = Duration::from_millis(200);

/// Returns when this node's state has the minimum level. Raising it needs a majority of the voters.
///
/// Fails, and leaves the level as it is, if a member that responds runs a release without that level.
pub(super) async fn reach(consensus: &Consensus, peers: &Peers) -> anyhow::Result<()> {
    let before = query::feature_level(&consensus.state())?;
    if before >= MINIMUM {
        return Ok(());
    }
    tracing::info!(
        before,
        after = MINIMUM,
        "raising the feature level; this needs a majority of the nodes"
    );
    // The service manager would stop a node that waits longer than its start timeout.
    service_manager::ready("waiting for a majority of the nodes, to raise the feature level");
    while query::feature_level(&consensus.state())? < MINIMUM {
        let members = peers.describe_members().await;
        if may_raise(&members, &consensus.status().voters)? {
            let txn = Txn {
                actor: format!("node {}", peers.context().node_id),
                time_ms: now_ms(),
                ops: vec![SetFeatureLevel { level: MINIMUM }.into()],
                ..Txn::default()
            };
            // The reply is a rejection if this node is only behind. Either way its state tells the result.
            if let Err(error) = consensus.propose(txn, PROPOSE_TIMEOUT).await {
                tracing::warn!(%error, "cannot raise the feature level yet");
            }
        }
        tokio::time::sleep(RETRY_AFTER).await;
    }
    Ok(())
}

/// `members` are those that have responded.
fn may_raise(members: &BTreeMap<u64, PeerStatus>, voters: &BTreeSet<u64>) -> anyhow::Result<bool> {
    if let Some((id, older)) = members
        .iter()
        .find(|(_, member)| member.node.feature_level < MINIMUM)
    {
        bail!(
            "node {id} runs release {}, which cannot run beside this one: upgrade all nodes to {} first, or stop them all and \
             start them with this release",
            older.node.version,
            release::version_of(MINIMUM)
        );
    }
    // A member that does not respond may be older. It then exits at the new level, so the others must be a majority.
    let responding = voters.iter().filter(|id| members.contains_key(id));
    Ok(responding.count() > voters.len() / 2)
}

#[cfg(test)]
mod tests {
    use tidegate_proto::raft::v1::NodeDescription;

    use super::*;

    /// The voters are 1 to 3. `responses` has the ID and the level of each member that responds.
    fn decide(responses: &[(u64, u32)]) -> anyhow::Result<bool> {
        let status = |feature_level| PeerStatus {
            node: NodeDescription {
                feature_level,
                ..NodeDescription::default()
            },
            clock_ahead_ms: 0,
        };
        let members = responses.iter().map(|(id, level)| (*id, status(*level)));
        may_raise(&members.collect(), &BTreeSet::from([1, 2, 3]))
    }

    #[test]
    fn the_level_is_raised_by_a_majority_of_voters_and_never_beside_an_older_node() {
        assert!(decide(&[(1, MINIMUM + 1), (2, MINIMUM)]).unwrap());
        assert!(!decide(&[(1, MINIMUM), (4, MINIMUM)]).unwrap());
        let error = decide(&[(1, MINIMUM), (2, MINIMUM), (3, MINIMUM - 1)]).unwrap_err();
        assert!(error.to_string().starts_with("node 3 runs"), "{error}");
    }
}
