//! What becomes of the API keys of a subscription: renewed, revoked, expired. Decisions only.

use tidegate_state::{
    KeyRecord, Resource, StateReader, SubscriptionRecord, SubscriptionStatus, query,
};
use tidegate_telemetry::clock::now_ms;

use super::{
    decide::{change, has_keys, status_name},
    keys,
};
use crate::{Decision, Fault, lookup};

/// Subscriptions read at once.
const HOLDERS_PAGE: usize = 500;

/// Decides a new key. An earlier call with the same seed has made it already.
pub(super) fn renew_key(
    state: &dyn StateReader,
    environment: &str,
    id: &str,
    key: &str,
    seed: &str,
) -> Result<Decision, Fault> {
    let stored = lookup::subscription(state, environment, id)?;
    let api = lookup::api(state, environment, &stored.value.api_id)?.value;
    let mut offer = lookup::offer(&api)?;
    let fresh = keys::made(state, environment, &offer, key, seed)?;
    if stored.value.keys.iter().any(|key| key.id == fresh.id) {
        return Ok(Decision::default());
    }
    if stored.value.status() != SubscriptionStatus::Accepted {
        let message = format!("the subscription is {}", status_name(stored.value.status()));
        return Err(Fault::refused("SUBSCRIPTION_STATE", message));
    }
    if !has_keys(&mut offer, &stored.value.plan_id) {
        return Err(Fault::refused(
            "PLAN_WITHOUT_KEYS",
            "the plan has no API keys",
        ));
    }
    refuse_ended(state, environment, &fresh)?;
    change(state, environment, &stored, |record| {
        keys::renew(&mut record.keys, fresh, now_ms());
        Ok(())
    })
}

/// How one key ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    Revoked,
    At(u64),
}

/// Decides the end of a key, named by its id or by itself: for every API that its application shows it to. The answer is
/// its id.
pub(super) fn end_key(
    state: &dyn StateReader,
    environment: &str,
    key: &str,
    end: End,
) -> Result<Decision, Fault> {
    let (stored, key_id) = find_key(state, environment, key)?;
    let found = stored.value.keys.into_iter().find(|key| key.id == key_id);
    let hash = found.map(|key| key.hash).unwrap_or_default();
    let mut decision = Decision {
        answer: key_id.into(),
        ..Decision::default()
    };
    for holder in holders(state, environment, &hash)? {
        let ended = change(state, environment, &holder, |record| {
            let mut keys = record.keys.iter_mut().filter(|key| key.hash == hash);
            keys.try_for_each(|key| end.apply(key))
        })?;
        decision.preconditions.extend(ended.preconditions);
        decision.ops.extend(ended.ops);
    }
    Ok(decision)
}

impl End {
    fn apply(self, key: &mut KeyRecord) -> Result<(), Fault> {
        match self {
            Self::Revoked => key.revoked_ms = key.revoked_ms.or(Some(now_ms())),
            Self::At(_) if key.revoked_ms.is_some() => {
                return Err(Fault::refused("KEY_REVOKED", "the key is revoked"));
            }
            Self::At(expires_ms) => key.expires_ms = Some(expires_ms),
        }
        Ok(())
    }
}

/// The subscriptions that a key leads to.
pub(super) fn holders(
    state: &dyn StateReader,
    environment: &str,
    hash: &str,
) -> Result<Vec<Resource<SubscriptionRecord>>, Fault> {
    let mut holders = Vec::new();
    let mut after = None;
    loop {
        let page =
            query::subscriptions_of_key(state, environment, hash, after.as_deref(), HOLDERS_PAGE)?;
        holders.extend(page.items);
        match page.next {
            Some(next) => after = Some(next),
            None => return Ok(holders),
        }
    }
}

/// Refuses a key that has ended for another API: what was revoked must not come to life again.
pub(super) fn refuse_ended(
    state: &dyn StateReader,
    environment: &str,
    key: &KeyRecord,
) -> Result<(), Fault> {
    let holders = holders(state, environment, &key.hash)?;
    let mut same = holders.iter().flat_map(|holder| &holder.value.keys);
    if same.any(|known| known.hash == key.hash && !keys::is_alive(known, now_ms())) {
        return Err(Fault::field("api_key", "a key that has not ended"));
    }
    Ok(())
}

/// The subscription that has a key, and the id of that key, named by its id or by itself.
pub(super) fn find_key(
    state: &dyn StateReader,
    environment: &str,
    key: &str,
) -> Result<(Resource<SubscriptionRecord>, String), Fault> {
    // Never echoed: it may be a key.
    let unknown = || Fault::not_found("API key", "");
    if key.is_empty() || key.len() > 256 || key.chars().any(char::is_control) {
        return Err(unknown());
    }
    if let Some(found) = query::subscription_by_key_id(state, environment, key)? {
        return Ok((found, key.to_owned()));
    }
    let pepper = lookup::environment(state, environment)?
        .value
        .api_key_pepper;
    let hash = keys::hash(&pepper, key);
    let found = query::subscription_by_key_hash(state, environment, &hash)?.ok_or_else(unknown)?;
    let id = found
        .value
        .keys
        .iter()
        .find(|key| key.hash == hash)
        .map(|key| key.id.clone());
    Ok((found, id.ok_or_else(unknown)?))
}
