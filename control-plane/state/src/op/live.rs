//! Live objects, and the tags that decide which views contain each.

use bytes::Bytes;

use crate::{
    EnvironmentId, LiveChange, LiveRecord, ReadError, ResourceKind, Table, key,
    op::{feed::PROPERTIES, subscription},
    query::stored_hash,
    txn_overlay::TxnOverlay,
};

/// Object kind of an API.
pub(super) const API: &str = "api";
/// Object kind of a subscription.
pub(super) const SUBSCRIPTION: &str = "subscription";
/// Object kind of the times at which a Kafka API has switched clusters.
pub(super) const SWITCH_TIMES: &str = "api-switch-times";

/// Makes an object live, or replaces it. Its bytes must be stored. Nothing happens when nothing differs.
pub(super) fn set(
    overlay: &mut TxnOverlay<'_>,
    environment: &EnvironmentId,
    kind: &str,
    id: &str,
    record: &LiveRecord,
) -> Result<(), ReadError> {
    let name = format!("{kind}/{id}");
    let before = overlay
        .record::<LiveRecord>(environment, &name)?
        .map(|before| before.value);
    if before.as_ref() == Some(record) {
        return Ok(());
    }
    let hash = stored_hash(Table::Live, &record.object_hash)?;
    overlay.retain(&hash)?;
    if let Some(before) = before {
        overlay.release(&stored_hash(Table::Live, &before.object_hash)?)?;
    }
    overlay.put_record(environment, &name, record)?;
    emit_event(overlay, environment, kind, id, record, Some(hash));
    Ok(())
}

/// Removes an object from all views, if it is live.
pub(super) fn clear(
    overlay: &mut TxnOverlay<'_>,
    environment: &EnvironmentId,
    kind: &str,
    id: &str,
) -> Result<(), ReadError> {
    let name = format!("{kind}/{id}");
    let Some(before) = overlay.record::<LiveRecord>(environment, &name)? else {
        return Ok(());
    };
    overlay.release(&stored_hash(Table::Live, &before.value.object_hash)?)?;
    overlay.delete_record(ResourceKind::Live, environment, &name);
    emit_event(overlay, environment, kind, id, &before.value, None);
    Ok(())
}

/// Makes an API live. If its tags changed, also updates the objects that belong to it.
pub(super) fn set_api(
    overlay: &mut TxnOverlay<'_>,
    environment: &EnvironmentId,
    record: &LiveRecord,
) -> Result<(), ReadError> {
    let api_id = record.api_id.as_str();
    let before = overlay.record::<LiveRecord>(environment, &format!("{API}/{api_id}"))?;
    let tags_changed = before.is_none_or(|before| {
        before.value.tags != record.tags || before.value.plan_tags != record.plan_tags
    });
    set(overlay, environment, API, api_id, record)?;
    if !tags_changed {
        return Ok(());
    }
    for kind in [PROPERTIES, SWITCH_TIMES] {
        if let Some(before) =
            overlay.record::<LiveRecord>(environment, &format!("{kind}/{api_id}"))?
        {
            let moved = LiveRecord {
                object_hash: before.value.object_hash,
                object_len: before.value.object_len,
                ..record.clone()
            };
            set(overlay, environment, kind, api_id, &moved)?;
        }
    }
    let index = key::Index::SubscriptionByApi;
    subscription::for_each(overlay, index, environment, api_id, |overlay, held| {
        set_subscription(overlay, environment, record, &held.id, &held.object_hash)
    })
}

/// Makes a subscription's object live with its API's tags, or clears it if there is no object.
pub(super) fn set_subscription(
    overlay: &mut TxnOverlay<'_>,
    environment: &EnvironmentId,
    api: &LiveRecord,
    id: &str,
    object_hash: &Bytes,
) -> Result<(), ReadError> {
    if object_hash.is_empty() {
        return clear(overlay, environment, SUBSCRIPTION, id);
    }
    let hash = stored_hash(Table::Resource, object_hash)?;
    let object = crate::query::object(overlay.state(), &hash)?
        .ok_or_else(|| ReadError::corrupt(Table::Object, "a referenced object is missing"))?;
    let record = LiveRecord {
        object_hash: object_hash.clone(),
        object_len: length(&object),
        ..api.clone()
    };
    set(overlay, environment, SUBSCRIPTION, id, &record)
}

/// Length of an object as it is stored.
pub(super) fn length(object: &Bytes) -> u64 {
    u64::try_from(object.len()).unwrap_or(u64::MAX)
}

fn emit_event(
    overlay: &mut TxnOverlay<'_>,
    environment: &EnvironmentId,
    kind: &str,
    id: &str,
    record: &LiveRecord,
    object_hash: Option<crate::Hash>,
) {
    let deleted = object_hash.is_none();
    let name = format!("{kind}/{id}");
    let mut event = overlay.event(ResourceKind::Live, environment, &name, "", deleted);
    event.live = Some(LiveChange {
        environment: environment.to_owned(),
        kind: kind.to_owned(),
        id: id.to_owned(),
        object_hash,
        object_len: record.object_len,
        tags: record.tags.clone(),
        plan_tags: record.plan_tags.clone(),
        is_everywhere: record.is_everywhere,
    });
    overlay.events.push(event);
}
