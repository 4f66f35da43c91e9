//! Messages of an edge, made from what it found out.

use bytes::Bytes;
use tidegate_proto::sync::v1::{
    Answer, Credit, DebugRefusal, DebugResult, EdgeMessage, Hello, Nack, NackItem, Refuse, answer,
    debug_result, edge_message,
};
use tidegate_view::{VerifiedView, VerifyError};

use super::{
    Alarm, Position,
    exchange::{EdgeFacts, Effect, PreparedObjectRefusal},
    receive::Received,
};
use crate::{
    limits::{FEATURE_LEVEL, NACK_ITEMS_MAX, NACK_NAMED_MAX, shorten},
    wire::position_to_wire,
};

/// Largest last chunk of a delta that is not credited by a message of its own.
const UNCREDITED_BYTES_MAX: usize = 16 * 1024;

/// Who the edge is and what it holds.
pub(super) fn hello(facts: &EdgeFacts, held: Option<&VerifiedView>, keyset_version: u64) -> Hello {
    let held = held.map(VerifiedView::manifest);
    Hello {
        edge_id: facts.edge_id.clone(),
        boot_id: facts.boot_id.clone(),
        version: facts.version.clone(),
        region: facts.region.clone(),
        environment: facts.environment.clone(),
        tags: facts.tags.clone(),
        feature_level: FEATURE_LEVEL,
        held: held.map(|manifest| position_to_wire(&manifest.position())),
        held_view_id: held
            .map(|manifest| manifest.view_id.clone())
            .unwrap_or_default(),
        keyset_version,
        addresses: facts.addresses.iter().cloned().collect(),
        answers: true,
        trusts_all_clients: facts.trusts_all_clients,
    }
}

pub(super) fn nack_items(
    view: &VerifiedView,
    refusals: Vec<PreparedObjectRefusal>,
) -> Vec<NackItem> {
    let items = refusals
        .into_iter()
        .filter_map(|refusal| nack_item(view, refusal));
    let told = items.take(NACK_ITEMS_MAX).enumerate();
    told.map(|(place, item)| match place < NACK_NAMED_MAX {
        true => item,
        false => NackItem {
            object_hash: item.object_hash,
            ..NackItem::default()
        },
    })
    .collect()
}

pub(super) fn nack(position: &Position, items: Vec<NackItem>) -> Effect {
    send(edge_message::Kind::Nack(Nack {
        position: Some(position_to_wire(position)),
        items,
    }))
}

/// An object that is not in the view cannot be refused.
fn nack_item(view: &VerifiedView, refusal: PreparedObjectRefusal) -> Option<NackItem> {
    let leaf = view.tree().get(&refusal.kind, &refusal.id)?;
    Some(NackItem {
        object_hash: Bytes::copy_from_slice(&leaf.object_hash),
        kind: refusal.kind,
        id: refusal.id,
        code: shorten(&refusal.code),
        path: shorten(&refusal.path),
        message: shorten(&refusal.message),
        kept_deployment: refusal.kept_deployment.unwrap_or_default(),
    })
}

pub(super) fn refusal(alarm: &Alarm, position: Option<&Position>) -> Effect {
    send(edge_message::Kind::Refuse(Refuse {
        position: position.map(position_to_wire),
        code: alarm.code.as_str().to_owned(),
        detail: shorten(&alarm.detail),
    }))
}

/// Returns credit for a chunk of a delta. For a small last one the answer to the version implies it, which saves thousands of
/// edges a message for every change.
pub(super) fn consumed(
    chunk: &Bytes,
    received: &Result<Received, Alarm>,
    effects: &mut Vec<Effect>,
) {
    let is_answered = matches!(received, Ok(Received::Complete(_)));
    if !is_answered || chunk.len() > UNCREDITED_BYTES_MAX {
        credit(chunk.len(), effects);
    }
}

pub(super) fn credit(bytes: usize, effects: &mut Vec<Effect>) {
    let bytes = u32::try_from(bytes).unwrap_or(u32::MAX);
    effects.push(send(edge_message::Kind::Credit(Credit { bytes })));
}

pub(super) fn send(kind: edge_message::Kind) -> Effect {
    Effect::Send(EdgeMessage { kind: Some(kind) })
}

pub(super) fn answered(id: u64, kind: answer::Kind) -> Effect {
    send(edge_message::Kind::Answer(Answer {
        id,
        kind: Some(kind),
    }))
}

/// The answer to an order that came too late.
pub(super) fn stale(id: u64, error: &VerifyError) -> Effect {
    let refusal = DebugRefusal {
        code: error.code().to_owned(),
        path: String::new(),
        message: error.to_string(),
    };
    let kind = Some(debug_result::Kind::Refused(refusal));
    answered(id, answer::Kind::Debug(DebugResult { kind }))
}
