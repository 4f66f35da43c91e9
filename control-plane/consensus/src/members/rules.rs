//! Pure safety rules for membership changes.

use std::collections::BTreeSet;

use crate::{options::Member, status::Status};

/// Maximum voters. Five survive two failures; more only slow down writes.
const VOTERS_MAX: usize = 5;
/// Maximum nodes, including learners. The leader sends each a copy of every entry.
const MEMBERS_MAX: usize = 32;
/// Maximum lag of a learner to be promoted, in entries. With more, a quorum that needs it would
/// stall.
const LAG_MAX: u64 = 1_000;
/// A membership change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MemberChange {
    /// Adds a learner, which replicates everything and serves reads and edges but is not part of
    /// any quorum.
    Add(Member),
    /// A learner becomes a voter.
    Promote(u64),
    /// A voter becomes a learner.
    Demote(u64),
    /// Removes a node permanently.
    Remove(u64),
    /// Promotes a learner and permanently removes another node.
    Replace {
        /// The voter that leaves.
        old: u64,
        /// The learner that replaces it.
        new: u64,
    },
    /// Completes an interrupted change.
    Settle,
}

/// Why a change was rejected. The message says what to do.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ChangeRejection {
    /// An earlier change is stuck in its joint configuration.
    #[error(
        "an earlier membership change was interrupted; finish it first: tidegate cluster repair"
    )]
    Unfinished,
    /// There is nothing to finish.
    #[error("no membership change was interrupted")]
    Settled,
    /// The node is not a member.
    #[error("node {0} is not a member; see tidegate cluster members")]
    Unknown(u64),
    /// The node is a member already.
    #[error("node {0} is a member already")]
    Member(u64),
    /// The node is a voter already.
    #[error("node {0} is a voter already")]
    Voter(u64),
    /// The node is a learner.
    #[error("node {0} is a learner")]
    Learner(u64),
    /// The learner lags too far.
    #[error(
        "node {node} is {lag} entries behind, at most {LAG_MAX} are allowed; try again when it has caught up"
    )]
    Behind {
        /// The learner.
        node: u64,
        /// Entries it lacks.
        lag: u64,
    },
    /// The cluster is full.
    #[error("there are {VOTERS_MAX} voters already; demote or replace one")]
    VotersMax,
    /// The cluster is full.
    #[error("there are {MEMBERS_MAX} nodes already")]
    MembersMax,
    /// The node is the leader.
    #[error("node {0} is the leader; transfer leadership first: tidegate cluster transfer-leader")]
    IsLeader(u64),
    /// The node cannot take over.
    #[error("node {0} is not responding; see tidegate cluster doctor")]
    Dead(u64),
    /// No voter can take over.
    #[error("no other voter is responding; see tidegate cluster doctor")]
    NoSuccessor,
    /// No voter would be left.
    #[error("node {0} is the only voter")]
    LastVoter(u64),
    /// The change would leave a cluster that cannot write.
    #[error(
        "only {alive} of the {voters} voters that would remain are alive, {needed} are needed; bring back or remove the \
         dead first ({})",
        list(.dead)
    )]
    NoQuorum {
        /// Live voters after the change.
        alive: usize,
        /// Voters after the change.
        voters: usize,
        /// A majority of them.
        needed: usize,
        /// The members that are not alive.
        dead: Vec<u64>,
    },
}

/// Formats node IDs for a message.
fn list(nodes: &[u64]) -> String {
    let names: Vec<String> = nodes.iter().map(|id| format!("node {id}")).collect();
    names.join(", ")
}

/// Checks that a change is safe now. `alive` holds the nodes with recent acks, plus the leader.
pub(crate) fn check(
    change: &MemberChange,
    status: &Status,
    alive: &BTreeSet<u64>,
) -> Result<(), ChangeRejection> {
    if *change == MemberChange::Settle {
        return if status.is_joint {
            Ok(())
        } else {
            Err(ChangeRejection::Settled)
        };
    }
    if status.is_joint {
        return Err(ChangeRejection::Unfinished);
    }
    let mut voters = status.voters.clone();
    match change {
        MemberChange::Settle => {}
        MemberChange::Add(member) => {
            if is_member(status, member.id) {
                return Err(ChangeRejection::Member(member.id));
            }
            if status.members.len() >= MEMBERS_MAX {
                return Err(ChangeRejection::MembersMax);
            }
            return Ok(());
        }
        MemberChange::Promote(node) => {
            check_promotable(status, *node)?;
            voters.insert(*node);
            if voters.len() > VOTERS_MAX {
                return Err(ChangeRejection::VotersMax);
            }
        }
        MemberChange::Demote(node) => {
            check_demotable(status, *node)?;
            voters.remove(node);
        }
        MemberChange::Remove(node) => {
            if !is_member(status, *node) {
                return Err(ChangeRejection::Unknown(*node));
            }
            if !voters.contains(node) {
                return Ok(());
            }
            check_demotable(status, *node)?;
            voters.remove(node);
        }
        MemberChange::Replace { old, new } => {
            check_promotable(status, *new)?;
            check_demotable(status, *old)?;
            voters.insert(*new);
            voters.remove(old);
        }
    }
    check_quorum(&voters, alive)
}

/// Picks the next leader: `target`, or the live voter with the most entries. `status` is the
/// leader's.
pub(crate) fn successor(
    status: &Status,
    alive: &BTreeSet<u64>,
    target: Option<u64>,
) -> Result<u64, ChangeRejection> {
    let Some(node) = target else {
        let others = status.voters.intersection(alive).copied();
        let others = others.filter(|id| *id != status.node_id);
        let matched = |id: &u64| status.matched.get(id).copied();
        return others
            .max_by_key(matched)
            .ok_or(ChangeRejection::NoSuccessor);
    };
    if !is_member(status, node) {
        return Err(ChangeRejection::Unknown(node));
    }
    if !status.voters.contains(&node) {
        return Err(ChangeRejection::Learner(node));
    }
    if !alive.contains(&node) {
        return Err(ChangeRejection::Dead(node));
    }
    Ok(node)
}

fn is_member(status: &Status, node: u64) -> bool {
    status.members.iter().any(|member| member.id == node)
}

fn check_promotable(status: &Status, node: u64) -> Result<(), ChangeRejection> {
    if !is_member(status, node) {
        return Err(ChangeRejection::Unknown(node));
    }
    if status.voters.contains(&node) {
        return Err(ChangeRejection::Voter(node));
    }
    let matched = status.matched.get(&node).copied().unwrap_or_default();
    let lag = status.last_log.saturating_sub(matched);
    if lag > LAG_MAX {
        return Err(ChangeRejection::Behind { node, lag });
    }
    Ok(())
}

fn check_demotable(status: &Status, node: u64) -> Result<(), ChangeRejection> {
    if !is_member(status, node) {
        return Err(ChangeRejection::Unknown(node));
    }
    if !status.voters.contains(&node) {
        return Err(ChangeRejection::Learner(node));
    }
    if status.voters.len() == 1 {
        return Err(ChangeRejection::LastVoter(node));
    }
    if status.node_id == node {
        return Err(ChangeRejection::IsLeader(node));
    }
    Ok(())
}

fn check_quorum(voters: &BTreeSet<u64>, alive: &BTreeSet<u64>) -> Result<(), ChangeRejection> {
    let dead: Vec<u64> = voters.difference(alive).copied().collect();
    let (count, needed) = (voters.len() - dead.len(), voters.len() / 2 + 1);
    if count >= needed {
        return Ok(());
    }
    Err(ChangeRejection::NoQuorum {
        alive: count,
        voters: voters.len(),
        needed,
        dead,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(id: u64) -> Member {
        Member {
            id,
            raft_address: format!("n{id}:1"),
            grpc_address: format!("n{id}:2"),
        }
    }

    /// Node 1 leads and all members are caught up.
    fn status(voters: &[u64], learners: &[u64]) -> Status {
        let members = voters.iter().chain(learners).copied();
        Status {
            node_id: 1,
            is_leader: true,
            last_log: 5_000,
            matched: members.clone().map(|id| (id, 5_000)).collect(),
            members: members.map(member).collect(),
            voters: voters.iter().copied().collect(),
            ..Status::default()
        }
    }

    #[test]
    fn the_most_advanced_live_voter_takes_over() {
        let mut status = status(&[1, 2, 3, 4], &[5]);
        status.matched.extend([(2, 4_990), (3, 4_999), (4, 5_000)]);
        let check = |alive: &[u64], target, expected| {
            let alive = alive.iter().copied().collect();
            assert_eq!(successor(&status, &alive, target), expected, "{alive:?}");
        };
        check(&[1, 2, 3, 4, 5], None, Ok(4));
        check(&[1, 2, 3, 5], None, Ok(3));
        check(&[1, 5], None, Err(ChangeRejection::NoSuccessor));
        check(&[1, 2, 3], Some(2), Ok(2));
        check(&[1, 2, 3], Some(4), Err(ChangeRejection::Dead(4)));
        check(&[1, 2, 3, 5], Some(5), Err(ChangeRejection::Learner(5)));
        check(&[1, 2, 3], Some(9), Err(ChangeRejection::Unknown(9)));
    }

    #[test]
    fn a_change_never_leaves_a_cluster_that_cannot_write() {
        use MemberChange::{Add, Demote, Promote, Remove, Replace, Settle};
        let three = status(&[1, 2, 3], &[4]);
        let check = |status: &Status, dead: &[u64], change: MemberChange, expected| {
            let members = status.members.iter().map(|member| member.id);
            let alive = members.filter(|id| !dead.contains(id)).collect();
            assert_eq!(check(&change, status, &alive), expected, "{change:?}");
        };
        let no_quorum = |alive, voters, needed, dead: &[u64]| {
            Err(ChangeRejection::NoQuorum {
                alive,
                voters,
                needed,
                dead: dead.to_vec(),
            })
        };
        check(&three, &[], Add(member(5)), Ok(()));
        check(&three, &[], Add(member(2)), Err(ChangeRejection::Member(2)));
        check(&three, &[], Promote(4), Ok(()));
        check(&three, &[], Promote(2), Err(ChangeRejection::Voter(2)));
        check(&three, &[], Promote(9), Err(ChangeRejection::Unknown(9)));
        check(&three, &[2], Promote(4), Ok(()));
        check(&three, &[2, 4], Promote(4), no_quorum(2, 4, 3, &[2, 4]));
        check(&three, &[], Demote(2), Ok(()));
        check(&three, &[], Demote(1), Err(ChangeRejection::IsLeader(1)));
        check(&three, &[], Demote(4), Err(ChangeRejection::Learner(4)));
        // The dead one may go; a live one only if enough remain.
        check(&three, &[3], Remove(3), Ok(()));
        check(&three, &[3], Remove(2), no_quorum(1, 2, 2, &[3]));
        check(&three, &[3], Remove(4), Ok(()));
        check(&three, &[3], Replace { old: 3, new: 4 }, Ok(()));
        check(
            &three,
            &[],
            Replace { old: 4, new: 4 },
            Err(ChangeRejection::Learner(4)),
        );
        check(&three, &[], Settle, Err(ChangeRejection::Settled));
        let alone = status(&[1], &[2]);
        check(&alone, &[], Remove(1), Err(ChangeRejection::LastVoter(1)));
        check(
            &alone,
            &[],
            Replace { old: 1, new: 2 },
            Err(ChangeRejection::LastVoter(1)),
        );
        let full = status(&[1, 2, 3, 4, 5], &[6]);
        check(&full, &[], Promote(6), Err(ChangeRejection::VotersMax));
        check(&full, &[], Replace { old: 5, new: 6 }, Ok(()));
        let joint = Status {
            is_joint: true,
            ..three.clone()
        };
        check(&joint, &[], Promote(4), Err(ChangeRejection::Unfinished));
        check(&joint, &[], Settle, Ok(()));
        let mut behind = three;
        behind.matched.insert(4, 10);
        let lag = Err(ChangeRejection::Behind {
            node: 4,
            lag: 4_990,
        });
        check(&behind, &[], Promote(4), lag);
    }
}
