//! Protobuf conversion of membership changes and their outcomes.

use tidegate_proto::raft::v1::{
    self as pb, change_members_reply as reply, change_members_request::Kind,
};

use super::{MemberChange, change::Outcome};
use crate::options::Member;

/// Encodes a change. The caller adds the stamp and deadline.
pub(crate) fn to_wire(change: &MemberChange) -> pb::ChangeMembersRequest {
    let request = |kind: Kind, node: u64| pb::ChangeMembersRequest {
        kind: kind.into(),
        node,
        ..pb::ChangeMembersRequest::default()
    };
    match change {
        MemberChange::Add(member) => pb::ChangeMembersRequest {
            raft_address: member.raft_address.clone(),
            grpc_address: member.grpc_address.clone(),
            ..request(Kind::Add, member.id)
        },
        MemberChange::Promote(node) => request(Kind::Promote, *node),
        MemberChange::Demote(node) => request(Kind::Demote, *node),
        MemberChange::Remove(node) => request(Kind::Remove, *node),
        MemberChange::Replace { old, new } => pb::ChangeMembersRequest {
            replaced: *old,
            ..request(Kind::Replace, *new)
        },
        MemberChange::Settle => request(Kind::Settle, 0),
    }
}

/// Decodes a change. Returns `None` for a kind that this release does not know.
pub(crate) fn from_wire(request: &pb::ChangeMembersRequest) -> Option<MemberChange> {
    let node = request.node;
    Some(match request.kind() {
        Kind::Unspecified => return None,
        Kind::Add => MemberChange::Add(Member {
            id: node,
            raft_address: request.raft_address.clone(),
            grpc_address: request.grpc_address.clone(),
        }),
        Kind::Promote => MemberChange::Promote(node),
        Kind::Demote => MemberChange::Demote(node),
        Kind::Remove => MemberChange::Remove(node),
        Kind::Replace => MemberChange::Replace {
            old: request.replaced,
            new: node,
        },
        Kind::Settle => MemberChange::Settle,
    })
}

impl From<Outcome> for reply::Kind {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Done => Self::Done(true),
            Outcome::NotLeader(leader) => Self::NotLeader(leader.unwrap_or_default()),
            Outcome::Rejected(reason) => Self::Refused(reason),
            Outcome::Unknown(reason) => Self::Failed(reason),
        }
    }
}

impl From<Option<reply::Kind>> for Outcome {
    fn from(kind: Option<reply::Kind>) -> Self {
        match kind {
            Some(reply::Kind::Done(_)) => Self::Done,
            Some(reply::Kind::NotLeader(0)) => Self::NotLeader(None),
            Some(reply::Kind::NotLeader(leader)) => Self::NotLeader(Some(leader)),
            Some(reply::Kind::Refused(reason)) => Self::Rejected(reason),
            Some(reply::Kind::Failed(reason)) => Self::Unknown(reason),
            None => Self::Unknown("unknown response kind".to_owned()),
        }
    }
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

    #[test]
    fn change_round_trips() {
        for change in [
            MemberChange::Add(member(7)),
            MemberChange::Promote(2),
            MemberChange::Demote(2),
            MemberChange::Remove(2),
            MemberChange::Replace { old: 2, new: 3 },
            MemberChange::Settle,
        ] {
            assert_eq!(from_wire(&to_wire(&change)), Some(change));
        }
        assert_eq!(from_wire(&pb::ChangeMembersRequest::default()), None);
    }
}
