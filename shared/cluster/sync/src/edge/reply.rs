//! Constructors of an edge's messages.

use bytes::Bytes;
use tidegate_proto::sync::v1::{
    Answer, Credit, DebugRefusal, DebugResult, EdgeMessage, Hello, Nack, NackItem, Refuse, answer,
    debug_result, edge_message,
};
use tidegate_view::{VerifiedView, VerifyError};

use super::{
    Alarm, Position,
    exchange::{EdgeInfo, Effect, ObjectRejection},
    receive::Received,
};
use crate::{
    limits::{NACK_ITEMS_MAX, NACK_NAMED_MAX, PROTOCOL_VERSION, shorten},
    wire::position_to_wire,
};

/// Largest last chunk of a delta that is not credited by a message of its own.
const UNCREDITED_BYTES_MAX: usize = 16 * 1024;

/// Builds the `Hello`: the edge's identity and what it holds.
pub(super) fn hello(info: &EdgeInfo, held: Option<&VerifiedView>, keyset_version: u64) -> Hello {
    let held = held.map(VerifiedView::manifest);
    Hello {
        edge_id: info.edge_id.clone(),
        boot_id: info.boot_id.clone(),
        version: info.version.clone(),
        region: info.region.clone(),
        environment: info.environment.clone(),
        tags: info.tags.clone(),
        untagged_only: info.untagged_only,
        feature_level: PROTOCOL_VERSION,
        held: held.map(|manifest| position_to_wire(&manifest.position())),
        held_view_id: held
            .map(|manifest| manifest.view_id.clone())
            .unwrap_or_default(),
        keyset_version,
        addresses: info.addresses.iter().cloned().collect(),
        answers: true,
        trusts_all_clients: info.trusts_all_clients,
        lacks_geoip_database: info.lacks_geoip_database,
        shares_counters: info.shares_counters,
        unsafe_settings: info
            .unsafe_settings
            .iter()
            .copied()
            .map(i32::from)
            .collect(),
        servers: info.servers.clone(),
        tenant: info.tenant.clone(),
    }
}

pub(super) fn nack_items(view: &VerifiedView, rejections: Vec<ObjectRejection>) -> Vec<NackItem> {
    let items = rejections
        .into_iter()
        .filter_map(|nack_message| nack_item(view, nack_message));
    let reported = items.take(NACK_ITEMS_MAX).enumerate();
    reported
        .map(|(index, item)| {
            if index < NACK_NAMED_MAX {
                item
            } else {
                NackItem {
                    object_hash: item.object_hash,
                    ..NackItem::default()
                }
            }
        })
        .collect()
}

pub(super) fn nack(position: &Position, items: Vec<NackItem>) -> Effect {
    send(edge_message::Kind::Nack(Nack {
        position: Some(position_to_wire(position)),
        items,
    }))
}

/// Returns `None` for an object that is not in the view.
fn nack_item(view: &VerifiedView, rejection: ObjectRejection) -> Option<NackItem> {
    let leaf = view.tree().get(&rejection.kind, &rejection.id)?;
    Some(NackItem {
        object_hash: Bytes::copy_from_slice(&leaf.object_hash),
        kind: rejection.kind,
        id: rejection.id,
        code: shorten(&rejection.code),
        path: shorten(&rejection.path),
        message: shorten(&rejection.message),
        kept_deployment: rejection.kept_deployment.unwrap_or_default(),
    })
}

pub(super) fn nack_message(alarm: &Alarm, position: Option<&Position>) -> Effect {
    send(edge_message::Kind::Refuse(Refuse {
        position: position.map(position_to_wire),
        code: alarm.code.as_str().to_owned(),
        detail: shorten(&alarm.detail),
    }))
}

/// Returns credit for a delta chunk. For a small last chunk the response to the version implies it,
/// which saves thousands of edges one message per change.
pub(super) fn credit_chunk(
    chunk: &Bytes,
    received: &Result<Received, Alarm>,
    effects: &mut Vec<Effect>,
) {
    let is_complete = matches!(received, Ok(Received::Complete(_)));
    if !is_complete || chunk.len() > UNCREDITED_BYTES_MAX {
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

pub(super) fn query_response(id: u64, kind: answer::Kind) -> Effect {
    send(edge_message::Kind::Answer(Answer {
        id,
        kind: Some(kind),
    }))
}

/// Builds the response to a stale debug request.
pub(super) fn stale_response(id: u64, error: &VerifyError) -> Effect {
    let rejection = DebugRefusal {
        code: error.code().to_owned(),
        path: String::new(),
        message: error.to_string(),
    };
    let kind = Some(debug_result::Kind::Refused(rejection));
    query_response(id, answer::Kind::Debug(DebugResult { kind }))
}
