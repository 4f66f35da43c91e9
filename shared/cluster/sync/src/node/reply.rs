//! Constructors of a node's messages, and of reports from an edge's messages.

use tidegate_proto::sync::v1::{Activate, NodeMessage, node_message};
use tidegate_view::{Hash, Position};

use super::{CloseReason, Effect, RejectedObject, Report};
use crate::{
    limits::{NACK_ITEMS_MAX, shorten},
    wire::position_from_wire,
};

pub(super) fn nacked(
    nack: tidegate_proto::sync::v1::Nack,
    effects: &mut Vec<Effect>,
) -> Result<(), CloseReason> {
    let Some(position) = nack.position.as_ref().and_then(position_from_wire) else {
        return Err(CloseReason::Protocol("Nack without a position"));
    };
    if nack.items.len() > NACK_ITEMS_MAX {
        return Err(CloseReason::Protocol("too many items in Nack"));
    }
    let objects = nack
        .items
        .into_iter()
        .filter_map(|item| {
            Some(RejectedObject {
                object_hash: Hash::try_from(item.object_hash.as_ref()).ok()?,
                kind: shorten(&item.kind),
                id: shorten(&item.id),
                code: shorten(&item.code),
                path: shorten(&item.path),
                message: shorten(&item.message),
                kept_deployment: Some(item.kept_deployment).filter(|number| *number != 0),
            })
        })
        .collect();
    effects.push(Effect::Report(Report::Nacked { position, objects }));
    Ok(())
}

pub(super) fn activate(position: &Position) -> Effect {
    send(node_message::Kind::Activate(Activate {
        root: bytes::Bytes::copy_from_slice(&position.root),
        revision: position.revision,
    }))
}

pub(super) fn send(kind: node_message::Kind) -> Effect {
    Effect::Send(NodeMessage { kind: Some(kind) })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use bytes::Bytes;
    use tidegate_proto::sync::v1::{Ack, EdgeMessage, ack::Phase, edge_message};
    use tidegate_view::{EMPTY_ROOT, SignedManifest, ViewTree};

    use super::*;
    use crate::{
        node::{Delta, Input, NodeSession, PublishedView, SessionParams},
        wire::position_to_wire,
    };

    /// Sends an edge its first version and returns the node's effects on the ack.
    fn effects_of_ack(phase: Phase) -> Vec<Effect> {
        let position = Position {
            epoch: 1,
            revision: 1,
            root: EMPTY_ROOT,
        };
        let manifest = SignedManifest {
            manifest: Bytes::new(),
            signature: Vec::new(),
            key_id: String::new(),
        };
        let newest = Arc::new(PublishedView {
            position,
            manifest,
            tree: ViewTree::new(),
        });
        let params = SessionParams {
            stream_id: "s".to_owned(),
            view_id: "DEFAULT/".to_owned(),
            held: None,
            newest: Some(Arc::clone(&newest)),
            keysets: Vec::new(),
            api_key_pepper: Bytes::new(),
            property_key: Bytes::new(),
            sources: Vec::new(),
            beat_ms: 10_000,
            seed: 1,
        };
        let (mut session, _) = NodeSession::open(params, 0);
        let delta = Some(Arc::new(Delta::encode(EMPTY_ROOT, newest, [])));
        let from = EMPTY_ROOT;
        session.handle(Input::Delta { from, delta }, 0);
        let ack = Ack {
            position: Some(position_to_wire(&position)),
            phase: phase.into(),
            apply_ms: 0,
        };
        let kind = Some(edge_message::Kind::Ack(ack));
        let response = session.handle(Input::Edge(EdgeMessage { kind }), 0);
        assert!(session.is_idle());
        response
    }

    #[test]
    fn prepared_ack_triggers_activate() {
        let is_activate = |effect: &Effect| {
            let Effect::Send(NodeMessage { kind }) = effect else {
                return false;
            };
            matches!(kind, Some(node_message::Kind::Activate(_)))
        };
        assert!(effects_of_ack(Phase::Prepared).iter().any(is_activate));
        assert!(!effects_of_ack(Phase::Active).iter().any(is_activate));
    }
}
