//! Subscriptions and their API keys.

use bytes::Bytes;

use crate::{
    ApplicationRecord, EnvironmentId, LiveRecord, ReadError, ResourceKind, SubscriptionRecord,
    SubscriptionStatus, Table,
    bounds::SCAN_PAGE,
    code, key,
    key::Index,
    op::{api, live},
    query,
    query::stored_hash,
    rejection::{OpError, check_id, reject},
    txn_overlay::TxnOverlay,
};

/// Keys of one subscription, revoked and expired ones included.
const KEYS_MAX: usize = 256;

/// Writes a subscription with its keys, and the object edges get of it.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct PutSubscription {
    /// Environment of the subscription.
    #[prost(string, tag = "1")]
    pub environment: EnvironmentId,
    /// The subscription; API and application never change, its `object_hash` is ignored.
    #[prost(message, required, tag = "2")]
    pub record: SubscriptionRecord,
    /// The object for views, only for an accepted subscription; live as soon as its API is.
    #[prost(bytes = "bytes", optional, tag = "3")]
    pub object: Option<Bytes>,
}

pub(super) fn put(overlay: &mut TxnOverlay<'_>, op: &PutSubscription) -> Result<(), OpError> {
    let PutSubscription {
        environment,
        record,
        object,
    } = op;
    overlay.require_environment(environment)?;
    let before = overlay.record::<SubscriptionRecord>(environment, &record.id)?;
    let before = before.map(|before| before.value);
    check(overlay, op, before.as_ref())?;
    check_keys(overlay, environment, record)?;

    let object_hash = match object {
        Some(object) => Bytes::copy_from_slice(&overlay.retain_bytes(object)?),
        None => Bytes::new(),
    };
    let stored = SubscriptionRecord {
        object_hash,
        ..record.clone()
    };
    index(overlay, environment, before.as_ref(), Some(&stored));
    overlay.put_record(environment, &record.id, &stored)?;
    overlay.changed(
        ResourceKind::Subscription,
        environment,
        &record.id,
        "",
        false,
    );
    let api_name = format!("{}/{}", live::API, record.api_id);
    if let Some(api) = overlay.record::<LiveRecord>(environment, &api_name)? {
        let hash = &stored.object_hash;
        live::set_subscription(overlay, environment, &api.value, &record.id, hash)?;
    }
    // Released last, so that an unchanged object is never removed and written again.
    release_object(overlay, before.as_ref())?;
    Ok(())
}

/// Removes all subscriptions that an index lists under `owner`.
pub(super) fn remove_all(
    overlay: &mut TxnOverlay<'_>,
    list: Index,
    environment: &EnvironmentId,
    owner: &str,
) -> Result<(), ReadError> {
    for_each(overlay, list, environment, owner, |overlay, record| {
        live::clear(overlay, environment, live::SUBSCRIPTION, &record.id)?;
        index(overlay, environment, Some(&record), None);
        release_object(overlay, Some(&record))?;
        overlay.delete_record(ResourceKind::Subscription, environment, &record.id);
        overlay.changed(
            ResourceKind::Subscription,
            environment,
            &record.id,
            "",
            true,
        );
        Ok(())
    })
}

/// Read access through a shared or mutable overlay reference.
pub(super) trait AsState {
    fn state(&self) -> &dyn crate::StateReader;
}

impl AsState for &TxnOverlay<'_> {
    fn state(&self) -> &dyn crate::StateReader {
        TxnOverlay::state(self)
    }
}

impl AsState for &mut TxnOverlay<'_> {
    fn state(&self) -> &dyn crate::StateReader {
        TxnOverlay::state(self)
    }
}

/// Visits all subscriptions that an index lists under `owner`, by ID; the visit may remove the
/// visited one.
pub(super) fn for_each<D: AsState>(
    mut overlay: D,
    list: Index,
    environment: &EnvironmentId,
    owner: &str,
    mut visit: impl FnMut(&mut D, SubscriptionRecord) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let mut after = None;
    loop {
        let page = query::members(
            overlay.state(),
            list,
            environment,
            owner,
            after.as_deref(),
            SCAN_PAGE,
        )?;
        for subscription in page.items {
            visit(&mut overlay, subscription.value)?;
        }
        match page.next {
            Some(next) => after = Some(next),
            None => return Ok(()),
        }
    }
}

fn check(
    overlay: &TxnOverlay<'_>,
    op: &PutSubscription,
    before: Option<&SubscriptionRecord>,
) -> Result<(), OpError> {
    let PutSubscription {
        environment,
        record,
        object,
    } = op;
    check_id("record.id", &record.id)?;
    let status = record.status();
    if status == SubscriptionStatus::Unspecified {
        return Err(reject(
            code::INVALID,
            "record.status",
            "expected a known status",
        ));
    }
    if object.is_some() && status != SubscriptionStatus::Accepted {
        let message = "expected no object: only accepted subscriptions are in views";
        return Err(reject(code::INVALID, "object", message));
    }
    if let Some(before) = before {
        let fixed = [
            ("record.api_id", &*before.api_id, &*record.api_id),
            (
                "record.application_id",
                &*before.application_id,
                &*record.application_id,
            ),
        ];
        for (field, was, is) in fixed {
            if was != is {
                return Err(reject(
                    code::IMMUTABLE,
                    field,
                    format!("expected \"{was}\""),
                ));
            }
        }
    }
    let api = api::require(overlay, environment, &record.api_id, "record.api_id")?;
    if status.is_open() && !api.plan_ids.contains(&record.plan_id) {
        let message = format!("API \"{}\" has no plan \"{}\"", api.id, record.plan_id);
        return Err(reject(code::NOT_FOUND, "record.plan_id", message));
    }
    let application = overlay.record::<ApplicationRecord>(environment, &record.application_id)?;
    if application.is_none() {
        let message = format!("application \"{}\" does not exist", record.application_id);
        return Err(reject(code::NOT_FOUND, "record.application_id", message));
    }
    Ok(())
}

fn check_keys(
    overlay: &TxnOverlay<'_>,
    environment: &EnvironmentId,
    record: &SubscriptionRecord,
) -> Result<(), OpError> {
    if record.keys.len() > KEYS_MAX {
        let message = format!("expected at most {KEYS_MAX} keys");
        return Err(reject(code::LIMIT, "record.keys", message));
    }
    for (position, key) in record.keys.iter().enumerate() {
        let field = |name: &str| format!("record.keys[{position}].{name}");
        check_id(&field("id"), &key.id)?;
        let digits = key
            .hash
            .bytes()
            .all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
        if key.hash.len() != 64 || !digits {
            let message = "expected 64 lower-case hexadecimal digits";
            return Err(reject(code::INVALID, field("hash"), message));
        }
        let earlier = record.keys.iter().take(position);
        if earlier
            .clone()
            .any(|other| other.id == key.id || other.hash == key.hash)
        {
            return Err(reject(
                code::KEY_TAKEN,
                field("id"),
                "the key is there twice",
            ));
        }
        // The other subscription is not named, so a caller guessing keys learns nothing.
        let taken = || {
            let message = "another subscription has the key";
            reject(code::KEY_TAKEN, field("hash"), message)
        };
        overlay.require_free(Index::KeyId, environment, &key.id, &record.id, |_| taken())?;
        if is_foreign(overlay, environment, &key.hash, record)? {
            return Err(taken());
        }
    }
    Ok(())
}

/// Whether a key already belongs to a subscription that `record` cannot share it with.
fn is_foreign(
    overlay: &TxnOverlay<'_>,
    environment: &EnvironmentId,
    key_hash: &str,
    record: &SubscriptionRecord,
) -> Result<bool, ReadError> {
    let mut is_foreign = false;
    for_each(
        overlay,
        Index::KeyHash,
        environment,
        key_hash,
        |_, other| {
            is_foreign |= record.forbids_shared_key(&other);
            Ok(())
        },
    )?;
    Ok(is_foreign)
}

/// Moves all index entries of a subscription from one version to the next; `None` is no subscription.
fn index(
    overlay: &mut TxnOverlay<'_>,
    environment: &EnvironmentId,
    before: Option<&SubscriptionRecord>,
    after: Option<&SubscriptionRecord>,
) {
    let Some(any) = after.or(before) else {
        return;
    };
    let id = &any.id;
    let listed = after.map(|_| Bytes::new());
    let lists = [
        (Index::SubscriptionByApi, any.api_id.as_str()),
        (
            Index::SubscriptionByApplication,
            any.application_id.as_str(),
        ),
    ];
    for (list, owner) in lists {
        overlay.write(
            Table::Index,
            key::index_member(list, environment, owner, id),
            listed.clone(),
        );
    }
    if any.webhook.is_some() {
        let is_accepted =
            after.is_some_and(|record| record.status() == SubscriptionStatus::Accepted);
        let member = key::index_member(Index::Webhook, environment, "", id);
        overlay.write(Table::Index, member, is_accepted.then(Bytes::new));
    }
    let keys_before = before
        .map(|record| record.keys.as_slice())
        .unwrap_or_default();
    let keys_after = after
        .map(|record| record.keys.as_slice())
        .unwrap_or_default();
    overlay.reindex(
        Index::KeyId,
        environment,
        id,
        keys_before.iter().map(|key| &key.id),
        keys_after.iter().map(|key| &key.id),
    );
    // Before comes first: a key that stays is listed again.
    for (keys, listed) in [(keys_before, None), (keys_after, Some(Bytes::new()))] {
        for key in keys {
            let member = key::index_member(Index::KeyHash, environment, &key.hash, id);
            overlay.write(Table::Index, member, listed.clone());
        }
    }
}

fn release_object(
    overlay: &mut TxnOverlay<'_>,
    record: Option<&SubscriptionRecord>,
) -> Result<(), ReadError> {
    match record {
        Some(record) if !record.object_hash.is_empty() => {
            overlay.release(&stored_hash(Table::Resource, &record.object_hash)?)
        }
        _ => Ok(()),
    }
}
